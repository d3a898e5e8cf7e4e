package redlock

import (
	"context"
	"sync"
	"time"
)

// Lock is a handle for leases at one key. It holds one lease at a time, and can be reused after Unlock or a loss. It is safe for concurrent
// use. Held, Lost, ValidUntil and FencingToken never wait for the network, not even while another goroutine is in TryLock, Extend or
// Unlock.
type Lock struct {
	m       *Manager
	key     string
	opts    lockOptions
	invalid error // invalid is set if the key or an option is bad.

	reporter *reporter // reporter is nil without an Observer.
	exchange *exchange // exchange is nil unless the Lock belongs to a candidate.

	// Commands take these as arguments: the key, the release channel, and the TTL in milliseconds.
	keyArg, channelArg, expiryArg any

	turn turn

	mu   sync.Mutex // mu guards term and its fields. Nobody holds mu while waiting for the network.
	term *term      // term is the latest term, which may have ended. It is nil until somebody needs one: see latestTerm.
}

// Key returns the key of the lease.
func (l *Lock) Key() string { return l.key }

// Held reports whether the lease is held at this moment. It compares clocks, so it is accurate even on the first call after the process was
// stopped or suspended.
func (l *Lock) Held() bool {
	l.mu.Lock()
	t := l.term
	l.mu.Unlock()
	return t != nil && l.refreshState(t) == held
}

// ValidUntil returns when the lease's validity ends: its TTL minus the clock drift allowance. It returns the zero Time if no lease is held.
func (l *Lock) ValidUntil() time.Time {
	t, s := l.current()
	if s != held {
		return time.Time{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.until.Time()
}

// FencingToken returns the fencing token of the latest lease, even after it has ended. It returns 0 before the first acquisition and
// without fencing. Each lease at the key has a higher token than the one before. The protected resource must reject any token lower than
// the highest that it has accepted.
func (l *Lock) FencingToken() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term == nil {
		return 0
	}
	return l.term.fence
}

// Lost returns a channel that is closed when the lease is lost: when a majority no longer has it, when it could not be renewed, and at the
// latest when its validity ends. That is before the key can expire in Redis. Unlock does not close the channel. Each lease has its own
// channel. Before the first acquisition, Lost returns the first lease's channel.
func (l *Lock) Lost() <-chan struct{} {
	t, _ := l.current()
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.lost.channel()
}

// Err returns why the latest lease ended: an error that matches ErrLockLost if it was lost, and ErrNotHeld if it was released. It returns
// nil while a lease is held, and before the first acquisition.
func (l *Lock) Err() error {
	t, _ := l.current()
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.endErr
}

// Context returns a copy of parent that is cancelled when the lease ends. Its cause is ErrLockLost after a loss, and ErrNotHeld after
// Unlock or if no lease is held. Call the CancelFunc to free the context's resources.
func (l *Lock) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	t, _ := l.current()
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.state != held {
		cancel(t.state.cause())
		return ctx, func() {}
	}
	if t.contexts == nil {
		t.contexts = make(map[*context.CancelCauseFunc]struct{})
	}
	t.contexts[&cancel] = struct{}{}
	return ctx, func() {
		l.mu.Lock()
		delete(t.contexts, &cancel)
		l.mu.Unlock()
		cancel(context.Canceled)
	}
}
