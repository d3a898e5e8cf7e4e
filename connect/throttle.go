package connect

import (
	"maps"
	"sync"
	"time"
)

const (
	// freeRefusals is how many logins in a row a server may refuse before the next ones are throttled.
	freeRefusals = 3

	// loginInterval is the time between two throttled logins.
	loginInterval = 300 * time.Millisecond

	// refusalLifetime is how long a refusal counts. It ends the throttling of a server that has gone silent.
	refusalLifetime = 2 * time.Second

	// dialInterval is the time between two dials to a server that closes new connections.
	dialInterval = 30 * time.Millisecond

	// maxDialDelay leaves a command most of its timeout, however many dials are waiting.
	maxDialDelay = 150 * time.Millisecond
)

// credentials is everything that a client presents at a login.
type credentials struct {
	user, password, sentinelPassword, certificate string
}

// throttle limits the logins at servers that refuse them. Each host:port is throttled separately, so a failover to another server does not
// wait. It is safe for concurrent use.
type throttle struct {
	mu     sync.Mutex
	byAddr map[string]*refusals
	// nextDial has the servers that have closed their last new connection without a reply.
	nextDial map[string]time.Time
}

// refusals describes the logins that one server has refused in a row.
type refusals struct {
	count  int
	last   error
	lastAt time.Time

	// nextLogin is when the same credentials may be tried again.
	nextLogin time.Time
	tried     credentials
	// hasSkippedWait means that new credentials were tried before nextLogin. That is allowed once, because a token may be new each time.
	hasSkippedWait bool
}

func (r *refusals) isCurrent() bool { return r != nil && time.Since(r.lastAt) < refusalLifetime }

// record takes the error of a login at addr, or nil if the server has accepted it.
func (t *throttle) record(addr string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.byAddr, func(_ string, r *refusals) bool { return !r.isCurrent() })
	t.recordClosing(addr, isClosedByServer(err) && !isRefusal(err))
	if err == nil {
		delete(t.byAddr, addr)
	}
	if !isRefusal(err) {
		return
	}
	if t.byAddr == nil {
		t.byAddr = make(map[string]*refusals)
	}
	r := t.byAddr[addr]
	if r == nil {
		r = new(refusals)
		t.byAddr[addr] = r
	}
	r.count++
	r.last, r.lastAt = err, time.Now()
}

// recordClosing starts or ends the spacing of dials to addr. The caller holds t.mu.
func (t *throttle) recordClosing(addr string, hasClosed bool) {
	maps.DeleteFunc(t.nextDial, func(_ string, next time.Time) bool {
		return time.Since(next) >= refusalLifetime
	})
	if t.nextDial == nil {
		t.nextDial = make(map[string]time.Time)
	}
	if !hasClosed {
		delete(t.nextDial, addr)
	} else if t.nextDial[addr].IsZero() {
		t.nextDial[addr] = time.Now()
	}
}

// reserveDial returns how long a dial to addr must wait. A proxy closes new connections during a
// failover, which may end at any moment. So these dials are only spaced, and none is rejected.
func (t *throttle) reserveDial(addr string) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	next, isClosing := t.nextDial[addr]
	if !isClosing || time.Since(next) >= refusalLifetime {
		return 0
	}
	delay := min(max(time.Until(next), 0), maxDialDelay)
	t.nextDial[addr] = time.Now().Add(delay + dialInterval)
	return delay
}

// isRefusing reports whether the server at addr has just refused a login.
func (t *throttle) isRefusing(addr string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byAddr[addr].isCurrent()
}

// admit counts a login at addr. If the login must wait, admit returns the last refusal instead.
func (t *throttle) admit(addr string, c credentials) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, now := t.byAddr[addr], time.Now()
	switch {
	case !r.isCurrent():
	case r.count < freeRefusals || !now.Before(r.nextLogin):
		r.nextLogin, r.tried, r.hasSkippedWait = now.Add(loginInterval), c, false
	case c != r.tried && !r.hasSkippedWait:
		r.tried, r.hasSkippedWait = c, true
	default:
		return r.last
	}
	return nil
}
