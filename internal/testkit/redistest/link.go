package redistest

import (
	"bytes"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

const chunkSize = 64 << 10 // bytes

// link is one connection through a proxy: its two ends, and a pipe for each direction. Proxy.mu guards the fields that change.
type link struct {
	proxy   *Proxy
	target  string
	client  *net.TCPConn
	server  *net.TCPConn  // nil until it is connected
	done    chan struct{} // closed by cut
	isCut   bool
	cutNext bool // the next chunk from the server is lost, and the link cut
	pipes   [2]*pipe
}

// newLink registers a connection. If the proxy refuses it, newLink resets it and returns nil.
func (p *Proxy) newLink(client *net.TCPConn) *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	if from, _ := hostPort(client.RemoteAddr().String()); p.refuse || from == p.banned {
		reset(client)
		return nil
	}
	l := &link{proxy: p, target: p.targets[p.opened%len(p.targets)], client: client, done: make(chan struct{})}
	p.opened++
	for i := range l.pipes {
		l.pipes[i] = &pipe{link: l, lane: &p.lanes[i], toServer: directionOf(i) == ToServer, wake: make(chan struct{}, 1)}
		if p.silence {
			l.pipes[i].queue = []chunk{{stop: true}} // nothing, but all the rest is behind it
		}
	}
	p.links[l] = struct{}{}
	return l
}

// run forwards data until both sides have ended or the link is cut.
func (l *link) run() {
	if l.connect() {
		var wg sync.WaitGroup
		for i, ends := range [...]struct{ from, to *net.TCPConn }{{l.client, l.server}, {l.server, l.client}} {
			wg.Go(func() { l.pipes[i].read(ends.from) })
			wg.Go(func() { l.pipes[i].write(ends.to) })
		}
		wg.Wait()
	}
	l.proxy.mu.Lock()
	defer l.proxy.mu.Unlock()
	l.cut()
	delete(l.proxy.links, l)
}

// connect dials the server. It returns false if that fails, or if the link was cut in the meantime.
func (l *link) connect() bool {
	var d net.Dialer
	conn, err := d.DialContext(l.proxy.ctx, "tcp", l.target)
	if err != nil {
		return false
	}
	l.proxy.mu.Lock()
	defer l.proxy.mu.Unlock()
	l.server = conn.(*net.TCPConn)
	if l.isCut {
		reset(l.server)
	}
	return !l.isCut
}

// cut resets both ends, which ends all reads and writes. The caller holds Proxy.mu.
func (l *link) cut() {
	if l.isCut {
		return
	}
	l.isCut = true
	close(l.done)
	reset(l.client)
	if l.server != nil {
		reset(l.server)
	}
}

// reset closes conn so that the other side gets an error, not EOF.
func reset(conn *net.TCPConn) {
	_ = conn.SetLinger(0)
	_ = conn.Close()
}

// pipe is one direction of a link: an unlimited queue between two goroutines, so that a sender does not notice that the receiver
// is held. Proxy.mu guards the fields that change.
type pipe struct {
	link     *link
	lane     *lane
	toServer bool
	queue    []chunk
	wake     chan struct{} // the writer has to look again
}

type chunk struct {
	data []byte
	end  bool      // of what the sender sends
	stop bool      // held, and so is what follows
	due  time.Time // not before
}

// read queues the data from one end until it closes.
func (q *pipe) read(from *net.TCPConn) {
	buf := make([]byte, chunkSize)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			q.push(chunk{data: bytes.Clone(buf[:n])})
		}
		if err != nil {
			q.push(chunk{end: true})
			return
		}
	}
}

func (q *pipe) push(c chunk) {
	p := q.link.proxy
	p.mu.Lock()
	defer p.mu.Unlock()
	if q.lane.drop && !c.end {
		return
	}
	if q.link.cutNext && !q.toServer {
		q.link.cut()
		return
	}
	for _, r := range q.lane.replacements {
		c.data = bytes.ReplaceAll(c.data, r.old, r.new)
	}
	c.stop = slices.ContainsFunc(q.lane.holdOn, func(substr string) bool { return strings.Contains(string(c.data), substr) })
	if q.lane.delay > 0 {
		c.due = time.Now().Add(q.lane.delay)
	}
	q.queue = append(q.queue, c)
	q.wakeWriter()
}

// write sends the queue to the other end until it has sent EOF or the link is cut. After a write error it continues, and the
// remaining data is lost.
func (q *pipe) write(to *net.TCPConn) {
	for {
		c, wait := q.next()
		switch {
		case wait != nil:
			select {
			case <-wait:
			case <-q.wake:
			case <-q.link.done:
				return
			}
		case c.end:
			_ = to.CloseWrite()
			return
		default:
			_, _ = to.Write(c.data)
		}
	}
}

// forever is a wait that only a wake ends.
var forever = make(<-chan time.Time)

// next returns the next chunk, or what to wait for.
func (q *pipe) next() (chunk, <-chan time.Time) {
	p := q.link.proxy
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(q.queue) == 0 {
		return chunk{}, forever
	}
	c := q.queue[0]
	if q.lane.hold || c.stop || c.end && q.lane.drop {
		return chunk{}, forever
	}
	if wait := time.Until(c.due); wait > 0 {
		return chunk{}, time.After(wait)
	}
	q.queue = q.queue[1:]
	if q.toServer && p.takeCut(c.data) {
		q.link.cutNext = true
	}
	return c, nil
}

// wakeWriter wakes the writer to check the queue again.
func (q *pipe) wakeWriter() {
	select {
	case q.wake <- struct{}{}:
	default: // it will
	}
}

func (q *pipe) release() {
	for i := range q.queue {
		q.queue[i].stop = false
	}
	q.wakeWriter()
}

func (q *pipe) size() (n int) {
	for _, c := range q.queue {
		n += len(c.data)
	}
	return n
}
