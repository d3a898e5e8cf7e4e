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

	// closedPause is how long logins are throttled after a connection was closed without a reply. A
	// proxy does that during a failover, which may end at any moment.
	closedPause = 25 * time.Millisecond

	// freeClosingTime is how long connections must be closed before that is throttled. A balancer
	// with one dead backend closes a burst of them sooner than a login at another can succeed.
	freeClosingTime = 400 * time.Millisecond

	// refusalLifetime is how long a refusal counts. It ends the throttling of a server that has gone silent.
	refusalLifetime = 2 * time.Second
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
}

// refusals describes the logins that one server has refused in a row.
type refusals struct {
	count           int
	last            error
	firstAt, lastAt time.Time

	// nextLogin is when the same credentials may be tried again.
	nextLogin time.Time
	tried     credentials
	// hasSkippedWait means that new credentials were tried before nextLogin. That is allowed once, because a token may be new each time.
	hasSkippedWait bool
}

func (r *refusals) isCurrent() bool { return r != nil && time.Since(r.lastAt) < refusalLifetime }

// isFree reports whether a login need not wait for nextLogin.
func (r *refusals) isFree(now time.Time) bool {
	if isRefusal(r.last) {
		return r.count < freeRefusals
	}
	return r.lastAt.Sub(r.firstAt) < freeClosingTime || now.Sub(r.lastAt) >= closedPause
}

// record takes the error of a login at addr, or nil if the server has accepted it.
func (t *throttle) record(addr string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.byAddr, func(_ string, r *refusals) bool { return !r.isCurrent() })
	if err == nil {
		delete(t.byAddr, addr)
	}
	r := t.byAddr[addr]
	hasReason := r != nil && isRefusal(r.last) // A full Redis closes some connections before its reply is read.
	if !isRefusal(err) && (hasReason || !isClosedByServer(err)) {
		return
	}
	if t.byAddr == nil {
		t.byAddr = make(map[string]*refusals)
	}
	if r == nil {
		r = &refusals{firstAt: time.Now()}
		t.byAddr[addr] = r
	}
	r.count++
	r.last, r.lastAt = err, time.Now()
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
	case r.isFree(now) || !now.Before(r.nextLogin):
		r.nextLogin, r.tried, r.hasSkippedWait = now.Add(loginInterval), c, false
	case c != r.tried && !r.hasSkippedWait:
		r.tried, r.hasSkippedWait = c, true
	default:
		return r.last
	}
	return nil
}
