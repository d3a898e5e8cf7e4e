package redlockelect

import (
	"context"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
)

// leaseID names a Lease among those of all clusters. The host is empty if the Lease's client does not tell it.
type leaseID struct{ host, name string }

// memory is what one run leaves to the next one for the same Lease.
type memory struct {
	lastTerm kubelock.LastTerm

	// metrics are registered, unless they are nil. keepMetrics stops the end of their run's context from unregistering them.
	metrics     *leadermetrics.Metrics
	keepMetrics func() bool
}

func (e *Elector) recall(lease leaseID) memory {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.memories[lease]
}

// changeMemory calls change under e.mu, and forgets a Lease of which nothing is left to remember.
func (e *Elector) changeMemory(lease leaseID, change func(*memory)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	m := e.memories[lease]
	change(&m)
	if m.lastTerm == (kubelock.LastTerm{}) && m.metrics == nil {
		delete(e.memories, lease)
		return
	}
	if e.memories == nil {
		e.memories = make(map[leaseID]memory)
	}
	e.memories[lease] = m
}

func (e *Elector) rememberTerm(r *run) kubelock.LastTerm {
	last := r.lock.LastTerm()
	e.changeMemory(r.lease, func(m *memory) { m.lastTerm = last })
	return last
}

// registerMetrics puts the metrics of r in the place of those of the run before, until ctx ends. A loss ends the run, so it could never
// be scraped if the metrics ended with that.
func (e *Elector) registerMetrics(ctx context.Context, r *run) {
	if e.Registerer == nil {
		return
	}
	metrics := r.lock.Metrics()
	unregister := func(m *memory) {
		if m.metrics == metrics {
			e.unregisterMetrics(m)
		}
	}
	var err error
	e.changeMemory(r.lease, func(m *memory) {
		e.unregisterMetrics(m)
		if err = e.Registerer.Register(metrics); err == nil {
			m.metrics, m.keepMetrics = metrics, context.AfterFunc(ctx, func() { e.changeMemory(r.lease, unregister) })
		}
	})
	if err != nil {
		r.logger.Error(err, "The metrics of the election are not served", "lease", r.lease.name)
	}
}

func (e *Elector) unregisterMetrics(m *memory) {
	if m.metrics != nil {
		m.keepMetrics()
		e.Registerer.Unregister(m.metrics)
		m.metrics, m.keepMetrics = nil, nil
	}
}
