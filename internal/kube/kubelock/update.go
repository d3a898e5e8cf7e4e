package kubelock

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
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
		return l.onReleaseRequested(ctx)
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
	l.forgetLastTerm()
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
	// The elector pauses for a RetryPeriod after two failures, so two calls must reach its deadline.
	renewDeadline := l.recordDeadline(ctx, t)
	ctx, cancel := context.WithTimeout(ctx, max(callTimeout(t.LeaseDuration()), renewDeadline/2))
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
