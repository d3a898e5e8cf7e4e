package memredis

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/alicebob/miniredis/v2"
)

// Direction of traffic over a link.
type Direction int

const (
	ToServer Direction = 1 << iota
	ToClient
	Both = ToServer | ToClient
)

// Link is the network between one process and a server. A test can cut, silence, hold, delay and mend it. Like TCP, it keeps the
// order of data on a connection, and delivers what was sent before the client closed it. It is safe for concurrent use.
type Link struct {
	// Fate, if it is set before the first connection, decides for each write when it arrives, or that it is lost. A loss resets
	// its connection. Calls do not overlap, and must not use the link.
	Fate func(Direction) (arrival time.Time, lost bool)

	server *miniredis.Miniredis

	mu      sync.Mutex
	changed *sync.Cond // whenever a field below, or a stream's, has changed
	cut     bool
	lost    Direction
	held    Direction
	delay   map[Direction]time.Duration
	conns   map[*conn]struct{}
}

// NewLink returns a working link to server.
func NewLink(server *miniredis.Miniredis) *Link {
	l := &Link{server: server, delay: make(map[Direction]time.Duration), conns: make(map[*conn]struct{})}
	l.changed = sync.NewCond(&l.mu)
	return l
}

// Cut breaks all connections and refuses new ones until Mend.
func (l *Link) Cut() {
	l.change(func() { l.cut = true })
	l.Break()
}

// Silence loses everything that is sent from now on, without an error, until Mend.
func (l *Link) Silence() { l.Drop(Both) }

// Drop is Silence in some directions only.
func (l *Link) Drop(d Direction) { l.change(func() { l.lost |= d }) }

// Hold keeps what is sent in these directions until Release. Mend discards it.
func (l *Link) Hold(d Direction) { l.change(func() { l.held |= d }) }

// Release delivers what is held in these directions, and ends Hold.
func (l *Link) Release(d Direction) { l.change(func() { l.held &^= d }) }

// Delay delivers everything in these directions d after it was sent. 0 ends the delay.
func (l *Link) Delay(dir Direction, d time.Duration) {
	l.change(func() {
		for _, one := range []Direction{ToServer, ToClient} {
			if dir&one != 0 {
				l.delay[one] = d
			}
		}
	})
}

// Mend ends Cut, Silence, Drop and Hold. It breaks all connections, because data may have been lost on them.
func (l *Link) Mend() {
	l.change(func() {
		l.cut, l.lost, l.held = false, 0, 0
		l.breakAll()
	})
}

// Break breaks all connections. New ones can be opened at once if the link works.
func (l *Link) Break() { l.change(l.breakAll) }

// Reset closes all connections for their clients. Unlike Break, it still delivers what they have sent.
func (l *Link) Reset() {
	l.change(func() {
		for c := range l.conns {
			_ = c.client.Close()
		}
	})
}

// breakAll breaks all connections. The caller holds l.mu.
func (l *Link) breakAll() {
	for c := range l.conns {
		c.broken = true
		c.close()
	}
	clear(l.conns)
}

func (l *Link) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	l.changed.Broadcast()
}

var errCut = errors.New("connection refused: the link is cut")

// Dial opens a connection over the link.
func (l *Link) Dial(ctx context.Context) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err // as a dial over TCP does
	}
	// Before locking: the server may be writing something that our relays must read.
	server, err := l.server.Dial()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut {
		_ = server.Close()
		return nil, &net.OpError{Op: "dial", Net: "pipe", Err: errCut}
	}
	theirs, ours := net.Pipe()
	c := &conn{client: ours, server: server}
	l.conns[c] = struct{}{}
	l.relay(c, ToServer, ours, server)
	l.relay(c, ToClient, server, ours)
	return socket{theirs}, nil
}

// socket is the client's end of a pipe. Once the peer has closed it, it fails with the error type
// of a TCP socket. As with TLS, go-redis notices that only when it sends a command.
type socket struct{ net.Conn }

func (s socket) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	return n, asOpError(err)
}

func (s socket) SetReadDeadline(t time.Time) error  { return asOpError(s.Conn.SetReadDeadline(t)) }
func (s socket) SetWriteDeadline(t time.Time) error { return asOpError(s.Conn.SetWriteDeadline(t)) }

func asOpError(err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return &net.OpError{Op: "write", Net: "pipe", Err: err}
	}
	return err
}

// conn is one connection over the link.
type conn struct {
	client, server net.Conn
	broken         bool // nothing more is delivered
}

func (c *conn) close() {
	_ = c.client.Close()
	_ = c.server.Close()
}

// stream is the data in flight on a connection in one direction.
type stream struct {
	queue []chunk
	ended bool // nothing more will come
}

type chunk struct {
	due   time.Time // without the link's delay
	bytes []byte
}

// relay forwards data in one direction. It continues to read while delivery waits, as if buffers were unlimited.
func (l *Link) relay(c *conn, d Direction, from, to net.Conn) {
	s := new(stream)
	go func() {
		buf := make([]byte, 4<<10)
		for {
			n, err := from.Read(buf)
			l.change(func() {
				if n > 0 {
					l.send(c, s, d, buf[:n])
				}
				s.ended = err != nil
			})
			if err != nil {
				return
			}
		}
	}()
	go func() {
		for {
			ch, ok := l.next(c, s, d)
			if !ok {
				break
			}
			if _, err := to.Write(ch.bytes); err != nil && d == ToServer {
				break // that a client is gone undoes nothing of what it has sent
			}
		}
		l.change(func() { delete(l.conns, c) })
		if d == ToServer {
			c.close()
		} else {
			_ = c.client.Close()
		}
	}()
}

// send puts data in flight. The caller holds l.mu.
func (l *Link) send(c *conn, s *stream, d Direction, data []byte) {
	due, lost := time.Now(), false
	if l.Fate != nil {
		due, lost = l.Fate(d)
	}
	if lost {
		_ = c.client.Close()
		return
	}
	s.queue = append(s.queue, chunk{due, bytes.Clone(data)})
}

// next waits for the next data to deliver. It returns nothing when the stream has ended.
func (l *Link) next(c *conn, s *stream, d Direction) (ch chunk, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		for !c.broken && (len(s.queue) == 0 && !s.ended || l.held&d != 0) {
			l.changed.Wait()
		}
		if c.broken || len(s.queue) == 0 {
			return chunk{}, false
		}
		ch, s.queue = s.queue[0], s.queue[1:]
		if wait := time.Until(ch.due.Add(l.delay[d])); wait > 0 {
			l.mu.Unlock()
			time.Sleep(wait)
			l.mu.Lock()
		}
		if l.lost&d == 0 && !c.broken {
			return ch, true
		}
	}
}
