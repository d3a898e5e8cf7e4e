package kubelock

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

func (l *Lock) Create(ctx context.Context, ler rl.LeaderElectionRecord) error {
	if err := ctx.Err(); err != nil {
		return l.wrap("acquiring", err)
	}
	if l.currentTerm().held() {
		return apierrors.NewAlreadyExists(resource, l.cfg.Name)
	}
	err := l.acquire(ctx, ler)
	if candidate.IsTaken(err) {
		return apierrors.NewAlreadyExists(resource, l.cfg.Name)
	}
	return err
}

func (l *Lock) Update(ctx context.Context, ler rl.LeaderElectionRecord) error {
	if ler.HolderIdentity == "" {
		return l.release(ctx)
	}
	err := l.hold(ctx, ler)
	if err != nil {
		l.recordFailure(ctx)
	}
	return err
}

// hold renews the lease, or acquires it.
func (l *Lock) hold(ctx context.Context, ler rl.LeaderElectionRecord) error {
	if err := ctx.Err(); err != nil {
		return l.wrap("updating", err)
	}
	if t := l.currentTerm(); t.held() {
		return l.renew(ctx, t)
	}
	return l.acquire(ctx, ler)
}

func (l *Lock) acquire(ctx context.Context, ler rl.LeaderElectionRecord) error {
	if err := l.canBeginTerm(); err != nil {
		return l.wrap("acquiring", err)
	}
	if l.resumesTerm(ler) {
		return l.wrap("renewing", errTermOver)
	}
	ttl, err := l.cfg.ttl(ler)
	if err != nil {
		return l.wrap("acquiring", err)
	}
	l.mu.Lock()
	l.electorTTL = ttl
	l.mu.Unlock()
	l.releaseLost()
	attempt := candidate.Attempt{
		LeaseDuration: ttl,
		FloorTimeout:  candidate.Timeout{After: callTimeout(ttl), Name: "a third of the lease duration"},
		Metadata: &candidate.Metadata{
			HolderIdentity: ler.HolderIdentity, LeaderTransitions: ler.LeaderTransitions,
			Strategy: string(ler.Strategy), PreferredHolder: ler.PreferredHolder,
		},
	}
	t, err := l.store.acquire(ctx, attempt)
	if err != nil {
		return l.wrap("acquiring", err)
	}
	l.beginTerm(t)
	l.info("Acquired the lease", "epoch", t.Epoch)
	return nil
}

// renew renews the lease of t, and tells the work of a leader that has to step down.
func (l *Lock) renew(ctx context.Context, t *term) error {
	l.recordDeadline(ctx, t)
	ctx, cancel := context.WithTimeout(ctx, callTimeout(t.LeaseDuration()))
	defer cancel()
	err := t.Lease.Extend(ctx, t.LeaseDuration())
	t.RecordRenewal(err)
	l.stepDownIfAsked(t)
	if errors.Is(err, candidate.ErrSteppedDown) {
		l.stepDown(t, err)
	}
	if err != nil {
		return l.wrap("renewing", err)
	}
	l.recordRenewal(t)
	return nil
}

// callTimeout bounds an acquisition or a renewal: client-go sets no timeout while it acquires.
func callTimeout(ttl time.Duration) time.Duration { return ttl / 3 }

// release releases the lease if this candidate holds it. It never touches the lease of another candidate, whose record client-go
// may have read just before. When our validity is over there is nothing to release, and release returns without the network, so
// that it does not delay the end of the work. An elector that has given up releases nothing either, nor does one that a
// step-down has cancelled: its work still runs.
func (l *Lock) release(ctx context.Context) error {
	t := l.currentTerm()
	if !t.held() || l.hasGivenUp(t) || l.postponeRelease(t) {
		return nil
	}
	l.cancelContexts(t, redlock.ErrNotHeld) // The work must be told before others can lead.
	err := t.unlock(ctx)
	l.endTerm(t, redlock.ErrNotHeld)
	if errors.Is(err, redlock.ErrLockLost) || errors.Is(err, redlock.ErrInconclusive) || errors.Is(err, redlock.ErrClosed) {
		return l.wrap("releasing", err)
	}
	if err != nil {
		l.info("Released the lease, but not on every node", "reason", err.Error())
		return nil
	}
	l.info("Released the lease", "epoch", t.Epoch)
	return nil
}

// unlock releases the lease of t. It returns at the end of the validity at the latest, because client-go stops the work only
// afterwards. The release continues in the background.
func (t *term) unlock(ctx context.Context) error {
	end := time.NewTimer(time.Until(t.Lease.ValidUntil()))
	defer end.Stop()
	done := make(chan error, 1)
	go func() { done <- t.Release(ctx) }()
	select {
	case err := <-done:
		return err
	case <-end.C:
		return redlock.ErrInconclusive
	}
}
