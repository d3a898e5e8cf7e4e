package servers

import (
	"context"
	"net"
	"sync"
	"time"
)

// DistantRedis is a PlainRedis behind a link that delays every byte by half of the round trip. The link runs in this process, so
// that its CPU time is not the contender's.
func DistantRedis(roundTrip time.Duration) StoreKind {
	return func(ctx context.Context, s *Store) error {
		if err := PlainRedis(ctx, s); err != nil {
			return err
		}
		l, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			return err
		}
		target := s.Addr
		ctx, cancel := context.WithCancel(ctx)
		var carrying sync.WaitGroup
		carrying.Go(func() {
			for {
				client, err := l.Accept()
				if err != nil {
					return
				}
				carrying.Go(func() { carry(ctx, client, target, roundTrip) })
			}
		})
		s.Addr = l.Addr().String()
		s.closes = append(s.closes, func() {
			cancel()
			_ = l.Close()
			carrying.Wait()
		})
		return nil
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
