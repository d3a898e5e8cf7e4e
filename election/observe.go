package election

import (
	"context"
	"errors"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// waitUntilEligible observes the election without taking part in it: until the work of t has returned, even if ctx ends
// earlier, and after StepDown for another RetryPeriod. The next campaign reports why observing has ended early.
func (e *Elector) waitUntilEligible(ctx context.Context, w *redlock.Watch, t *term) {
	_ = e.observeUntil(ctx, w, t.Returned())
	<-t.Returned().Done()
	t.ReleaseLost(ctx)

	if errors.Is(t.Cause(), ErrSteppedDown) {
		pause, cancel := context.WithTimeout(ctx, e.cfg.RetryPeriod)
		defer cancel()
		_ = e.observeUntil(ctx, w, pause)
	}
}

// observeUntil notes who leads, and returns nil when until has ended. It fails if ctx ends or the Manager is closed before.
func (e *Elector) observeUntil(ctx context.Context, w *redlock.Watch, until context.Context) error {
	if until.Err() != nil {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(until, cancel)()
	err := candidate.Follow(ctx, w, e.cfg.LeaseDuration, e.cfg.RetryPeriod, func() (candidate.Holder, error) {
		h, err := e.recordRead(e.candidate.Read(ctx, e.cfg.LeaseDuration))
		e.recordResult(ctx, err)
		return h, err
	})
	if until.Err() != nil {
		return nil
	}
	return err
}

// recordRead records the result of a read of the lease, and returns it.
func (e *Elector) recordRead(h candidate.Holder, err error) (candidate.Holder, error) {
	switch {
	case !e.sighting.record(h, err):
	case !h.Held() || e.candidate.IsOwn(h): // A lease of this candidate is about to be released or to expire.
		e.recordVacancy()
	default:
		e.recordLeader(h)
	}
	return h, err
}

// recordLeader records that h leads, which may be this candidate.
func (e *Elector) recordLeader(h candidate.Holder) {
	e.notifier.notify(leaderOf(h))
	e.candidate.Warner.RecordEpoch(h.Epoch)
	if e.candidate.RecordLeader(h) {
		e.logger.V(1).Info("New leader", "leader", h.HolderIdentity, "epoch", h.Epoch)
	}
}

// recordVacancy records that nobody leads.
func (e *Elector) recordVacancy() { e.notifier.notify(Leader{}) }
