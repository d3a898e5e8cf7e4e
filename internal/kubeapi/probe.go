package kubeapi

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Run probes the server when that is needed, and lets the requests of Wrap wait, until ctx ends. It returns an error earlier if the
// process must restart. A follower with refused credentials goes on, as it would with a plain Lease: its webhooks may still work.
func (m *Monitor) Run(ctx context.Context, leads func() bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m.update(func() { m.waits = ctx })
	return m.supervise(ctx, leads)
}

// Lead probes the server when that is needed, during a term whose Lease is written through Do. It returns an error if the term must
// end, and nil when ctx ends. renew asks for a write of the Lease, and must not block.
func (m *Monitor) Lead(ctx context.Context, renew func()) error {
	m.update(func() { m.renew = renew })
	defer m.update(func() { m.renew, m.history.isInDoubt[Write] = nil, false })
	return m.supervise(ctx, func() bool { return true })
}

// supervise acts on the verdicts. Calls at the same time share one series of probes.
func (m *Monitor) supervise(ctx context.Context, leads func() bool) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for ctx.Err() == nil {
		v := m.view(Read)
		if err := v.fatalErr(); errors.Is(err, ErrRestored) || err != nil && leads() {
			return err
		}
		m.reconnectIfDue()
		m.logRecovery()
		pause := m.claimProbe()
		if pause <= 0 {
			probes.Go(func() { m.probe(ctx) })
			continue
		}
		select {
		case <-v.changed:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	return nil
}

// claimProbe returns after how long to ask again, or 0 if the caller must probe now.
func (m *Monitor) claimProbe() time.Duration {
	d := m.cfg.Durations()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	switch at, isNeeded := nextProbe(m.history, m.demand, d, now); {
	case !isNeeded:
		return d.LeaseDuration
	case at.After(now):
		return at.Sub(now)
	default:
		m.history.probedAt = now
		m.demand.probes++
		return 0
	}
}

func (m *Monitor) probe(ctx context.Context) {
	defer m.update(func() { m.demand.probes-- })
	_ = m.Do(ctx, Read, m.cfg.Probe) // Do records the result.
	d := m.cfg.Durations()
	if m.cfg.IsReady == nil || !m.view(Read).isStarting(d, time.Now()) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, ownRequest{}, true), d.timeout(Read))
	defer cancel()
	if m.cfg.IsReady(ctx) {
		m.update(func() {
			m.history.backSince = time.Time{}
			m.retryWrite()
		})
	}
}
