package redlock

import (
	"context"
	"errors"
	"slices"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

const opRequestRelease = "request release"

// ErrBareLease means that the holder of a lease cannot be asked to release it, because the lease has neither metadata nor a
// fencing token. Its value is then only the token, as in other Redlock clients, and has no room for a request.
var ErrBareLease = errors.New("the lease has neither metadata nor a fencing token: its holder cannot be asked to release it")

// RequestRelease asks the holder of the lease at key to release it. The holder sees the request at its next renewal, which closes the
// channel of Lock.ReleaseRequested. The holder decides whether and when to release the lease. The request does not apply to the next
// holder.
//
// RequestRelease returns nil if a majority of the nodes has stored the request, ErrNotHeld if the lease is not held, and ErrBareLease if
// the holder cannot be asked. If too few nodes respond, it returns a *QuorumError that matches ErrInconclusive, and the holder may or may
// not see the request. It is safe to retry.
func (m *Manager) RequestRelease(ctx context.Context, key string) error {
	return m.RequestHandover(ctx, key, "")
}

// RequestHandover is RequestRelease for a lease WithLockDelay. For 0.3 of its TTL after its release or expiry, the lease is reserved for a
// Lock whose WithIdentity is successor, or begins with successor and "_". Then any client can acquire it.
func (m *Manager) RequestHandover(ctx context.Context, key, successor string) error {
	if key == "" {
		return invalid("key", `""`, "a lease needs a name")
	}
	if err := m.checkReady(ctx); err != nil {
		return failed(opRequestRelease, key, err)
	}
	s, err := m.read(ctx, key, nil, prepareRead(key))
	if err != nil {
		return err
	}
	if _, held := s.holder(); !held {
		return failed(opRequestRelease, key, ErrNotHeld)
	}
	if s.isBare() {
		return failed(opRequestRelease, key, ErrBareLease)
	}
	return m.requestRelease(ctx, key, s.leadingToken, successor)
}

// requestRelease stores the request in the lease at key, if it has this token.
func (m *Manager) requestRelease(ctx context.Context, key, token, successor string) error {
	keys := []wire.Arg{key}
	if recordKey, _, _ := wire.DelayKeys(key); successor != "" {
		keys = append(keys, recordKey)
	}
	refused := func(*votes) error { return failed(opRequestRelease, key, ErrNotHeld) }
	return m.ask(ctx, opRequestRelease, key, refused, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.RequestRelease, keys, token, successor)
	})
}

// isBare reports whether the value of the lease is only the token.
func (s *readingTally) isBare() bool {
	for _, r := range s.readings[s.leadingToken] {
		if wire.Decode(r.value).Form != wire.Bare {
			return false
		}
	}
	return true
}

// isRequested reports whether the holder has been asked to release the lease.
func (s *readingTally) isRequested() bool {
	return slices.ContainsFunc(s.readings[s.leadingToken], func(r reading) bool { return wire.Decode(r.value).Requested })
}

// ReleaseRequested returns a channel that is closed when Manager.RequestRelease has been called for the lease. The holder sees the request
// at its next renewal, by WithAutoRenew or Extend. The lease is still held until Unlock. Each lease has its own channel. Before the first
// acquisition, ReleaseRequested returns the first lease's channel.
func (l *Lock) ReleaseRequested() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latestTerm().request.channel()
}

// recordReleaseRequest records that the answer of a node contains a request.
func (t *term) recordReleaseRequest() {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	t.request.set()
}
