package connect

import (
	"cmp"
	"context"
	"net"
	"sync"
	"syscall"
	"time"
)

// lookupTimeout is how long a new connection waits for DNS if the IP of its host is known from before. With a dead name server
// every lookup takes 5s.
const lookupTimeout = 200 * time.Millisecond

// knownIPs remembers at which IP each host:port was last reached. It is safe for concurrent use.
type knownIPs struct {
	mu     sync.Mutex
	byAddr map[string]string
}

// dial connects to addr, at its known IP if the lookup is slow.
func (k *knownIPs) dial(ctx context.Context, addr string) (net.Conn, error) {
	known := k.get(addr)
	if known == "" {
		return k.dialAfterLookup(ctx, addr)
	}
	byName, giveUp := context.WithCancel(ctx)
	defer giveUp()
	lookup := time.AfterFunc(lookupTimeout, giveUp)
	defer lookup.Stop()
	onResolved := func(string, string, syscall.RawConn) error {
		lookup.Stop()
		return nil
	}
	conn, err := (&net.Dialer{Control: onResolved}).DialContext(byName, "tcp", addr)
	if err != nil && byName.Err() != nil && ctx.Err() == nil {
		// A check may find a newer IP at any time, so read it late, and do not write it back.
		known = cmp.Or(k.get(addr), known)
		if conn, err = new(net.Dialer).DialContext(ctx, "tcp", known); err == nil {
			return conn, nil
		}
	}
	k.set(addr, conn)
	return conn, err
}

// dialAfterLookup connects to addr, however long the lookup takes.
func (k *knownIPs) dialAfterLookup(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		k.set(addr, conn)
	}
	return conn, err
}

func (k *knownIPs) get(addr string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byAddr[addr]
}

// set records the IP at which conn has reached addr. A nil conn deletes the known IP.
func (k *knownIPs) set(addr string, conn net.Conn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byAddr == nil {
		k.byAddr = make(map[string]string)
	}
	if conn == nil || conn.RemoteAddr().String() == addr {
		delete(k.byAddr, addr)
	} else {
		k.byAddr[addr] = conn.RemoteAddr().String()
	}
}
