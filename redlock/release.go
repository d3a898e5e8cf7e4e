package redlock

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Unlock releases the lease on every node. It deletes the key only where the token is its own, so it never touches another holder's lease.
// From the start of Unlock the lease is not held, whatever the outcome. Unlock takes the OperationTimeout at most, or twice as long if it
// needs a new connection or ends a lock delay. With a lock delay it waits longer for a slow Redis: see Config.OperationTimeout. Cancelling
// ctx does not stop it.
//
// Unlock waits for every node that is not known to be down or too slow, but the next holder waits only for a majority. It returns nil if
// every node confirmed. Otherwise the error is
//   - a *QuorumError that does not match ErrLockLost if a majority confirmed, but a node failed or did not respond within the
//     OperationTimeout. Such a node is released in the background;
//   - ErrLockLost if the lease was lost before, or no majority confirmed that it still had the lease;
//   - ErrInconclusive if the lease is released, but its loss cannot be ruled out, because a reply was lost;
//   - ErrNotHeld if there is no lease;
//   - ErrClosed if the Manager is closed, also during Unlock. Then the lease may be left to expire.
func (l *Lock) Unlock(ctx context.Context) error { return l.unlock(ctx, nil, allNodes) }

// releaseWait says for which nodes a release waits after a majority has confirmed it.
type releaseWait uint8

const (
	allNodes  releaseWait = iota // The caller learns of every node that has failed.
	nearNodes                    // A node that is much farther than the majority is released in the background.
)

// nearTime is how long the nearNodes have at least. It lets their releases arrive even if the program then exits.
const nearTime = 5 * time.Millisecond

// stallTimeout is how long the release of a term waits for a silent Redis. The process may exit next, and nobody would lead until the lease
// expires. The time covers a stall of 2s, and then the round trip that loads the script.
const stallTimeout = 2500 * time.Millisecond

// unlock implements Unlock. ending says how a candidate ends its term, and is nil for other callers.
func (l *Lock) unlock(ctx context.Context, ending *wire.Ending, wait releaseWait) error {
	if l.invalid != nil {
		return l.invalid
	}
	t, s, was := l.endForRelease()
	if s == idle || s == released {
		if l.m.checkReady(context.Background()) != nil {
			return failed("release", l.key, ErrClosed)
		}
		return failed("release", l.key, ErrNotHeld)
	}
	timeout := l.timeout()
	if ending != nil {
		t.lease.entry.recordEnding(*ending, s == lost)
		l.exchange.change(func() { l.exchange.asked.Rank = ending.Rank })
		if s == held && !l.exchange.request().IsSecondary {
			timeout = max(timeout, min(stallTimeout, l.opts.expiry/3))
		}
	}
	err := l.release(ctx, t, s, wait, timeout)
	if s == held {
		l.reporter.released(t, was, err)
	}
	return err
}

// UnlockAfter is like Unlock, except that others can acquire the lease only d from now: its key is left to expire then. It does not wait.
func (l *Lock) UnlockAfter(ctx context.Context, d time.Duration) error {
	if d < time.Millisecond || !l.Held() {
		return l.Unlock(ctx)
	}
	t, s, was := l.endForRelease()
	if s != held {
		return failed("release", l.key, s.cause())
	}
	refused := func(v *votes) error { return v.error("release", l.key, ErrLockLost) }
	err := l.m.ask(context.WithoutCancel(ctx), "release", l.key, refused, func(_ *peer, c *transport.Command) {
		t.lease.prepareRenewal(c, wire.Milliseconds(d), d)
		c.Retryable = true
	})
	l.reporter.released(t, was, err)
	return err
}

// release releases the lease of t on every node. The state s is that of t before Unlock.
func (l *Lock) release(ctx context.Context, t *term, s state, wait releaseWait, timeout time.Duration) error {
	if err := l.m.beginOperation(context.Background()); err != nil {
		if s == lost {
			err = errors.Join(ErrLockLost, err)
		}
		return failed("release", l.key, err)
	}
	defer l.m.endOperation()

	leastTime := l.m.cfg.OperationTimeout
	if wait == nearNodes {
		leastTime = min(nearTime, leastTime)
	}
	undone := l.m.release(ctx, t.lease, timeout, func(int) bool { return true })
	v, repliesLost := &undone.votes, 0
	closed := undone.collect(context.Background(), undone.timeout, func(a answer) bool {
		if transport.IsWrongType(a.err) {
			a.err = nil // The key has another type, so the lease is gone.
		}
		if errors.Is(a.err, errReplyLost) {
			repliesLost++
		}
		deleted, _ := a.value.(bool)
		if v.Count(a.node, deleted, a.err) != quorum.Granted || v.Pending() == 0 {
			return false
		}
		limit := max(2*time.Since(undone.start), leastTime)
		undone.limitTime(limit)
		return !slices.ContainsFunc(l.m.peers, func(p *peer) bool { return !v.Nodes[p.index].Answered && p.MayAnswerWithin(limit) })
	})
	farNodes := 0 // These nodes work, and were not waited for.
	for _, p := range l.m.peers {
		if wait == nearNodes && !v.Nodes[p.index].Answered && p.MayAnswerWithin(l.m.cfg.OperationTimeout) {
			farNodes++
		}
	}
	v.FailUnanswered(func(int) error { return errUnanswered })
	// The SETs are not withdrawn earlier, because one that succeeds meanwhile proves that nobody else has the lease.
	t.lease.withdrawCreates()
	l.endDelays(ctx, t, undone)

	switch {
	case s == held && closed != nil && v.Granted < l.m.Quorum():
		return failed("release", l.key, closed)
	case s == lost || v.Granted+repliesLost < l.m.Quorum():
		return v.error("release", l.key, ErrLockLost)
	case v.Granted < l.m.Quorum():
		return v.error("release", l.key, ErrInconclusive)
	case v.Failed > repliesLost+farNodes:
		return v.error("release", l.key, nil)
	default:
		if log := l.m.cfg.Logger.V(1); log.Enabled() {
			log.Info("Lease released", "key", l.key)
		}
		return nil
	}
}

// endForRelease ends the term of the Lock as released, and returns it with its last state. With an Observer it also returns
// how long the lease was held.
func (l *Lock) endForRelease() (*term, state, holdTime) {
	t, s := l.current()
	was := l.reporter.holdTime(l) // The result applies to t only if this call ends t.
	if s == held && !l.endTerm(t, released, ErrNotHeld) {
		s = l.refreshState(t) // The term has ended since current returned.
	}
	if s == lost {
		l.mu.Lock()
		t.state = released // The next Unlock returns ErrNotHeld.
		l.m.schedule.Remove(&t.entry)
		l.mu.Unlock()
	}
	return t, s, was
}
