package redistest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Direction is the direction of traffic that a Proxy disturbs.
type Direction int

// The directions: commands, replies, or both.
const (
	ToServer Direction = 1 << iota
	ToClient
	Both = ToServer | ToClient
)

// Proxy is a TCP proxy between clients and one server, with which a test disturbs the network. It forwards chunks: the result of
// one read, up to 64 KiB. A command that a client sends alone is one chunk. A disturbance applies to all connections, including
// later ones.
//
// To match a chunk, use the name of a key: go-redis sends its own commands when it connects (hello, client setinfo), and command
// names in lower case.
//
// If a client closes a connection, what it has sent still arrives after Release, followed by EOF. Methods are safe for concurrent
// use.
type Proxy struct {
	ln     net.Listener
	ctx    context.Context // until the test ends
	cancel context.CancelFunc
	wg     sync.WaitGroup // the acceptor and the links

	mu      sync.Mutex
	targets []string // of new connections, in turn
	opened  int
	lanes   [2]lane // of ToServer and ToClient
	links   map[*link]struct{}
	refuse  bool
	banned  string // an IP whose connections are refused
	silence bool
	cutOn   []string
}

// lane is the disturbance of one direction. Proxy.mu guards it.
type lane struct {
	hold   bool
	drop   bool
	delay  time.Duration
	holdOn []string

	replacements []replacement
}

type replacement struct{ old, new []byte }

// NewProxy starts a proxy for the server at target. It ends with the test, and cuts open connections.
func NewProxy(tb testing.TB, target string) *Proxy {
	tb.Helper()
	return NewProxyAt(tb, net.JoinHostPort(loopback, "0"), target)
}

// NewProxyAt is NewProxy at a given loopback address. On Linux, 127.0.0.2 and 127.0.0.3 can stand for two machines with one port.
func NewProxyAt(tb testing.TB, addr, target string) *Proxy {
	tb.Helper()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		tb.Fatalf("cannot listen for a proxy of %s: %v", target, err)
	}
	p := &Proxy{targets: []string{target}, ln: ln, links: make(map[*link]struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.wg.Go(p.accept)
	tb.Cleanup(p.end)
	return p
}

// Addr returns the host:port of the proxy.
func (p *Proxy) Addr() string { return p.ln.Addr().String() }

// Retarget leads new connections to a target, like a name that has moved. Open connections stay with
// their server. Several targets get them in turn, as behind a Service.
func (p *Proxy) Retarget(targets ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.targets, p.opened = targets, 0
}

// Replace replaces old by new in each later chunk in dir. It panics unless they are equally long: the protocol counts bytes.
func (p *Proxy) Replace(dir Direction, old, new string) {
	if len(old) != len(new) {
		panic(fmt.Sprintf("redistest: %q cannot replace %q, which has another length", new, old))
	}
	p.set(dir, func(l *lane) { l.replacements = append(l.replacements, replacement{[]byte(old), []byte(new)}) })
}

// Hold keeps, in order, what is sent in dir from now on, until Release.
func (p *Proxy) Hold(dir Direction) { p.set(dir, func(l *lane) { l.hold = true }) }

// HoldMatching holds single connections in dir until Release, each from the first chunk that contains substr. Other connections
// and the other direction are not affected.
func (p *Proxy) HoldMatching(dir Direction, substr string) {
	p.set(dir, func(l *lane) { l.holdOn = append(l.holdOn, substr) })
}

// Drop discards what is sent in dir until Release. Connections stay open. If one side closes a connection, the other side learns
// of it only after Release.
func (p *Proxy) Drop(dir Direction) { p.set(dir, func(l *lane) { l.drop = true }) }

// Delay delivers each chunk in dir d later, in order. 0 ends the delay for later chunks.
func (p *Proxy) Delay(dir Direction, d time.Duration) {
	p.set(dir, func(l *lane) { l.delay = d })
}

// Release ends Hold, HoldMatching, Drop and SilenceNew in dir. Held data is delivered in order.
func (p *Proxy) Release(dir Direction) {
	p.set(dir, func(l *lane) {
		*l = lane{delay: l.delay, replacements: l.replacements}
		for k := range p.links {
			for _, q := range k.pipes {
				if q.lane == l {
					q.release()
				}
			}
		}
	})
}

// Held returns the number of bytes that are held or delayed in dir. A test can wait for them.
func (p *Proxy) Held(dir Direction) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		for i, q := range l.pipes {
			if dir&directionOf(i) != 0 {
				n += q.size()
			}
		}
	}
	return n
}

// CutOnReply applies to the next chunk that contains substr. The server receives it, but the client does not get the answer: the
// next chunk from the server is lost, and the connection is cut.
func (p *Proxy) CutOnReply(substr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cutOn = append(p.cutOn, substr)
}

// WillCut reports whether a CutOnReply has not been applied yet.
func (p *Proxy) WillCut() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.cutOn) > 0
}

// Cut resets all connections on both sides. Held data is lost.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut()
}

// Refuse is Cut, and resets new connections until Accept.
func (p *Proxy) Refuse() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refuse = true
	p.cut()
}

// refuseFrom is Cut, and resets new connections from ip.
func (p *Proxy) refuseFrom(ip string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.banned = ip
	p.cut()
}

// SilenceNew accepts new connections, but holds them in both directions, like a firewall that only knows the old ones. Accept
// ends this for later connections, and Release for the held ones.
func (p *Proxy) SilenceNew() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.silence = true
}

// Accept ends Refuse and SilenceNew.
func (p *Proxy) Accept() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refuse, p.silence = false, false
}

// set changes the lanes of dir. The caller holds p.mu.
func (p *Proxy) set(dir Direction, change func(*lane)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.lanes {
		if dir&directionOf(i) != 0 {
			change(&p.lanes[i])
		}
	}
}

// directionOf returns the direction of the i-th lane, or pipe.
func directionOf(i int) Direction { return ToServer << i }

// cut cuts all links. The caller holds p.mu.
func (p *Proxy) cut() {
	for l := range p.links {
		l.cut()
	}
}

// end is the cleanup. It does not wait for data that is held or delayed.
func (p *Proxy) end() {
	p.Refuse()
	p.cancel()
	_ = p.ln.Close()
	p.wg.Wait()
}

func (p *Proxy) accept() {
	for {
		conn, err := p.ln.Accept()
		if err != nil {
			return
		}
		if l := p.newLink(conn.(*net.TCPConn)); l != nil {
			p.wg.Go(l.run)
		}
	}
}

// takeCut reports whether a CutOnReply applies to this chunk, and removes it. The caller holds p.mu.
func (p *Proxy) takeCut(chunk []byte) bool {
	i := slices.IndexFunc(p.cutOn, func(substr string) bool { return strings.Contains(string(chunk), substr) })
	if i < 0 {
		return false
	}
	p.cutOn = slices.Delete(p.cutOn, i, i+1)
	return true
}
