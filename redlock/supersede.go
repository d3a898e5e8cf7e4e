package redlock

import (
	"context"
	"errors"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Supersede is for a holder that finds a higher fencing token in its resource, such as one restored from a backup. If Redis confirms that
// this Lock still has the lease, the next lease gets a token above that one, and ReleaseRequested is closed. Otherwise the error is
// ErrNotHeld, ErrInconclusive, or ErrLockLost. A lease that is missing from Redis ends.
func (l *Lock) Supersede(ctx context.Context, token uint64) error {
	if l.opts.counterKey == "" {
		return invalid("the counter", `""`, "Supersede needs WithFencingToken or WithQuorumFencing")
	}
	t, s := l.current()
	if s != held {
		return failed(opSupersede, l.key, s.cause())
	}
	err := t.ask(ctx, opSupersede, l.key, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.Supersede, []wire.Arg{l.keyArg, l.opts.counterKey}, t.lease.tokenArg, token)
	})
	if err == nil {
		t.recordReleaseRequest()
	}
	return err
}

// Supersede is Lock.Supersede for a process that does not hold the lease at key. If the holder has a lower fencing token than token,
// the next lease gets one above it, and the holder is asked to release the lease, as by RequestRelease.
//
// It reports whether it asked the holder. If too few nodes respond, the error is ErrInconclusive, and it is safe to retry.
func (m *Manager) Supersede(ctx context.Context, key, counterKey string, token uint64) (asked bool, err error) {
	if counterKey == "" {
		return false, invalid("counterKey", `""`, "the counter needs a key")
	}
	s, err := m.read(ctx, key, nil, prepareRead(key))
	if err != nil {
		return false, err
	}
	return m.supersede(ctx, s, key, counterKey, token)
}

// supersede is Supersede for a lease that has been read.
func (m *Manager) supersede(ctx context.Context, s *readingTally, key, counterKey string, token uint64) (asked bool, err error) {
	if h, _ := s.holder(); h.FencingToken == 0 || h.FencingToken >= token || !s.isAgreed(h.FencingToken) {
		return false, nil
	}
	refused := func(*votes) error { return failed(opSupersede, key, ErrNotHeld) }
	err = m.ask(ctx, opSupersede, key, refused, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.Supersede, []wire.Arg{key, counterKey}, s.leadingToken, token)
	})
	if err == nil {
		err = m.requestRelease(ctx, key, s.leadingToken, "")
	}
	if errors.Is(err, ErrNotHeld) { // The lease has ended meanwhile.
		return false, nil
	}
	return err == nil, err
}
