package servers

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"
)

// Link is a connection to a node with a delay. It is a separate process, so that its CPU time is not the contender's.
type Link struct {
	Addr   string
	keeper *keeper
}

// StartLink returns a link to the node at addr with the given round trip.
func StartLink(addr string, roundTrip time.Duration) (*Link, error) {
	k, line, err := startKeeper("link", addr, roundTrip.String())
	if err != nil {
		return nil, fmt.Errorf("the link to %s did not start: %w", addr, err)
	}
	return &Link{Addr: line, keeper: k}, nil
}

// Freeze stops all traffic. Connections stay open.
func (l *Link) Freeze() error {
	p := l.keeper.cmd.Process
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	_, err := syscall.Wait4(p.Pid, nil, syscall.WUNTRACED, nil) // its threads stop a moment after the signal
	return err
}

// Thaw ends Freeze.
func (l *Link) Thaw() error { return l.keeper.cmd.Process.Signal(syscall.SIGCONT) }

// Close ends the link.
func (l *Link) Close() { l.keeper.end() }

// ServeLink is the main function of a link's process. It writes its address, and forwards traffic until in ends.
func ServeLink(in io.Reader, out io.Writer, target, roundTrip string) error {
	d, err := time.ParseDuration(roundTrip)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, in)
		cancel()
		_ = l.Close()
	}()
	if _, err := fmt.Fprintln(out, l.Addr()); err != nil {
		return err
	}
	var carrying sync.WaitGroup
	defer carrying.Wait()
	for {
		client, err := l.Accept()
		if err != nil {
			return nil
		}
		carrying.Go(func() { carry(ctx, client, target, d) })
	}
}

// carry connects client with target. The first byte is delayed by a round trip, for the handshake.
func carry(ctx context.Context, client net.Conn, target string, roundTrip time.Duration) {
	established := time.Now().Add(roundTrip)
	server, err := net.Dial("tcp", target)
	if err != nil {
		_ = client.Close()
		return
	}
	hangUp := func() {
		_ = client.Close()
		_ = server.Close()
	}
	defer context.AfterFunc(ctx, hangUp)()
	var directions sync.WaitGroup
	directions.Go(func() { delay(server, client, roundTrip/2, established); hangUp() })
	directions.Go(func() { delay(client, server, roundTrip/2, established); hangUp() })
	directions.Wait()
}

const (
	chunkSize = 32 << 10
	window    = 256 // chunks on their way in one direction: far more than a client waits for
)

// chunk is the result of one read, with the time at which it is due at the other end.
type chunk struct {
	data []byte
	due  time.Time
}

// delay copies from src to dst with a delay. It continues to read in the meantime, so the throughput stays the same.
func delay(dst, src net.Conn, by time.Duration, established time.Time) {
	chunks := make(chan chunk, window)
	var writing sync.WaitGroup
	writing.Go(func() {
		for c := range chunks {
			time.Sleep(time.Until(c.due))
			if _, err := dst.Write(c.data); err != nil {
				_ = src.Close() // ends the reading
			}
		}
	})
	buffer := make([]byte, chunkSize)
	for {
		n, err := src.Read(buffer)
		if n > 0 {
			sent := time.Now()
			if sent.Before(established) {
				sent = established
			}
			chunks <- chunk{append([]byte(nil), buffer[:n]...), sent.Add(by)}
		}
		if err != nil {
			break
		}
	}
	close(chunks)
	writing.Wait()
}
