package redlockctrl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/redlock"
)

// lossGrace is how long the Runnables have after a loss. If they return in time the lost lease is released, and the next leader need
// not wait for its TTL.
const lossGrace = 250 * time.Millisecond

// Start runs the manager, and then closes the Redis connection. Exit when it returns, because work that ignores its context may still be
// running.
//
// When ctx ends, controller-runtime waits for the Runnables for up to GracefulShutdownTimeout, 30s by default. With
// LeaderElectionReleaseOnCancel it then releases the lease, even if a Runnable is still running. A leader that steps down stops in the same
// way, but releases the lease regardless of that option, and Start returns [election.ErrSteppedDown]. The release is the last step of
// Start. A leader that steps down because it cannot reach the API server does not release the lease: the next leader waits for
// LeaseDuration minus RenewDeadline after Start returns.
//
// When the lease is lost, Start waits only 250ms for the Runnables, and returns [election.ErrLost]. If a Runnable is still running, the
// lease is not released, and the next leader waits until it expires. Keep GracefulShutdownTimeout above 250ms, or controller-runtime
// releases the lease while work is running. If no renewal succeeds within the RenewDeadline, the
// error matches ErrLost too, and has controller-runtime's text "leader election lost".
func (m *Manager) Start(ctx context.Context) error {
	if m.hasStarted.Swap(true) {
		return errors.New("redlockctrl: manager already started")
	}
	finishLabel := func() {}
	if m.label != nil {
		finishLabel = m.label.run(ctx)
	}
	if m.Redis == nil {
		defer finishLabel()
		return m.Manager.Start(ctx)
	}
	lock := (*kubelock.Lock)(m.Lock)
	background, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var events, probes sync.WaitGroup
	events.Go(func() { m.events.run(background) })
	probes.Go(func() { m.ready.run(background) })
	probes.Go(func() { lock.EndCrashedTerm(background) })
	defer func() {
		cancel()
		finishLabel()
		events.Wait()
		lock.RecordReturn() // This may release the lease, so it follows every wait for the API server.
		lock.CleanUp(func() {
			_ = m.Redis.Close()
			probes.Wait()
		})
	}()
	for _, c := range m.collectors {
		if err := metrics.Registry.Register(c); err != nil { // Another candidate in this process may have registered the same metrics.
			m.GetLogger().Error(err, "The metrics of the election are not served")
			break
		}
		defer metrics.Registry.Unregister(c)
	}
	leading := m.Lock.BaseContext()
	return explainLoss(leading, m.runUntilLoss(ctx, leading))
}

// electionLost is the text of controller-runtime's error when its elector stops.
const electionLost = "leader election lost"

// explainLoss makes the manager's error match ErrLost, and adds the reason for the loss. That error
// is often the last line that a process logs.
func explainLoss(leading context.Context, err error) error {
	t := candidate.From(leading)
	if err == nil || t.Lease == nil || !errors.Is(context.Cause(leading), candidate.ErrLost) {
		return err
	}
	why := t.WhyLost()
	// At the RenewDeadline the elector and the Runnables all fail, and any of them may be first.
	hasGivenUp := why != nil && t.Cause() == nil && !errors.Is(t.Lease.Err(), redlock.ErrLockLost)
	if hasGivenUp && !strings.Contains(err.Error(), electionLost) {
		err = fmt.Errorf("%s: %w", electionLost, err)
	}
	if strings.Contains(err.Error(), electionLost) {
		err = fmt.Errorf("%w%.0w", err, candidate.ErrLost) // Programs compare the text, so it stays.
	}
	if why != nil && !errors.Is(err, why) {
		return fmt.Errorf("%w: %v", err, why)
	}
	return err
}

// runUntilLoss runs the manager, but waits only lossGrace for it after a loss. controller-runtime would wait for the Runnables until its
// elector gives up, which is long after we know of the loss.
func (m *Manager) runUntilLoss(ctx, leading context.Context) error {
	stopped := make(chan error, 1)
	go func() { stopped <- m.Manager.Start(ctx) }()
	select {
	case err := <-stopped:
		return err
	case <-leading.Done():
	}
	if t := candidate.From(leading); t.Cause() != nil { // The manager was stopping in order, and may be releasing the lease.
		select {
		case err := <-stopped:
			return err
		case <-t.Lease.Lost():
		}
	}
	select {
	case err := <-stopped:
		return err
	case <-time.After(lossGrace):
		return fmt.Errorf("redlockctrl: leading %s as %s: %w; Runnables may still run", m.Lock.Describe(), m.Lock.Identity(), candidate.ErrLost)
	}
}
