package redlockctrl

import (
	"context"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/redlock"
)

// predecessor is a Runnable of the leader that reports how the term before has ended. The former leader cannot: its process ends
// before the next scrape, after a step-down as after a loss. The alert LeadershipLost tells the two apart by this report.
type predecessor struct {
	lock     kubelock.Config
	released prometheus.Gauge
}

var losses = []redlock.EndReason{redlock.EndExpired, redlock.EndGone, redlock.EndCrashed}

func (p predecessor) Start(ctx context.Context) error {
	if epoch := candidate.From(ctx).ReleasedEpoch; epoch > 0 { // The Lease shows a release, which Redis may have missed.
		p.released.Set(float64(epoch))
		return nil
	}
	terms, err := election.History(ctx, p.lock.Manager, p.lock.Namespace, p.lock.Name)
	if err != nil {
		p.lock.Logger.V(1).Info("The end of the last term is unknown", "reason", err.Error())
		return nil
	}
	epoch, _ := election.EpochFrom(ctx)
	own := slices.IndexFunc(terms, func(t election.Term) bool { return t.Epoch == epoch })
	if own < 1 {
		return nil
	}
	if last := terms[own-1]; !slices.Contains(losses, last.Reason) {
		p.released.Set(float64(last.Epoch))
	}
	return nil
}
