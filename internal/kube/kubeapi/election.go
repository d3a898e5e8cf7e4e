package kubeapi

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/warning"
)

// ElectionConfig configures an Election.
type ElectionConfig struct {
	// Monitor defaults to a new one. If the requests for the Lease pass another Monitor, the Election moves to that one, because the
	// program's clients report there.
	Monitor *Monitor

	// LeaseDuration is a function, because client-go tells its value only when it first tries to lead.
	LeaseDuration func() time.Duration

	// ReadLease is nil if the Monitor's server has no Lease of this election.
	ReadLease func(context.Context) error

	// HasCache reports whether a restore of etcd spoils this process. It may be nil.
	HasCache func() bool

	Log Log
}

// Election connects one candidate to a Monitor. It is safe for concurrent use.
type Election struct {
	cfg           ElectionConfig
	monitor       atomic.Pointer[Monitor]
	hasStaleCache atomic.Bool
	warnings      warning.Limit
}

// NewElection returns an Election. It does no I/O.
func NewElection(cfg ElectionConfig) *Election {
	e := &Election{cfg: cfg}
	if e.monitor.Store(cfg.Monitor); cfg.Monitor == nil {
		e.monitor.Store(NewMonitor(cfg.Log))
	}
	return e
}

// deadline is about as long as client-go's leader goes on without an answer: 10s by default.
func (e *Election) deadline() time.Duration { return e.cfg.LeaseDuration() * 2 / 3 }

// The reasons for which only a new process can work again.
var (
	ErrRestored     = errors.New("the Kubernetes Lease has gone back to an earlier version, as after a restore of etcd, so this process must restart to fill its caches again")
	ErrUnauthorized = errors.New("the API server no longer accepts the credentials (401), so this process must restart to read them again")
	ErrUnknownCA    = errors.New("the API server has a certificate from another CA now, so this process must restart to read that CA")
)

// RecordRestore records that the Lease has gone backwards. A watch from before then waits for versions that do not exist.
func (e *Election) RecordRestore() {
	if e.cfg.HasCache != nil && e.cfg.HasCache() {
		e.monitor.Load().update(func() { e.hasStaleCache.Store(true) })
	}
}

// Err returns why this process must not lead, or nil.
func (e *Election) Err() error {
	if e.hasStaleCache.Load() {
		return ErrRestored
	}
	return e.monitor.Load().untrustedErr(e.deadline())
}

// HasAnsweredWithin reports whether the server has answered a request in the last d, or is known to need longer than that.
func (e *Election) HasAnsweredWithin(d time.Duration) bool {
	v := e.monitor.Load().view()
	return !v.isAway && time.Since(v.answeredAt) < v.allow(d)
}

// Run keeps the Monitor informed until ctx ends. It returns an error earlier if the process must restart. A follower with useless
// credentials goes on, as it would with a plain Lease: its webhooks may still work.
func (e *Election) Run(ctx context.Context, leads func() bool) error {
	return e.run(ctx, &member{election: e}, leads)
}

// Lead is Run for a term whose Lease is written through Do. renew asks for a write of the Lease, and must not block.
func (e *Election) Lead(ctx context.Context, renew func()) error {
	return e.run(ctx, &member{election: e, renew: renew}, func() bool { return true })
}

func (e *Election) run(ctx context.Context, self *member, leads func() bool) (err error) {
	for ctx.Err() == nil && err == nil {
		m := e.monitor.Load()
		leave := m.join(self)
		err = e.awaitErr(ctx, m, leads)
		leave()
	}
	return err
}

// awaitErr returns nil when ctx ends, or when the Election has left m for another Monitor.
func (e *Election) awaitErr(ctx context.Context, m *Monitor, leads func() bool) error {
	for changed := m.view().changed; ctx.Err() == nil && e.monitor.Load() == m; changed = m.view().changed {
		if err := e.Err(); errors.Is(err, ErrRestored) || err != nil && leads() {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// member is a call of Run or Lead, as its Monitor sees it.
type member struct {
	election *Election
	renew    func() // It is nil for Run.
}

func (m *Monitor) join(self *member) (leave func()) {
	m.update(func() { m.members = append(m.members, self) })
	stop := m.supervise()
	return func() {
		stop()
		m.update(func() { m.members = slices.DeleteFunc(m.members, func(other *member) bool { return other == self }) })
	}
}

// probe returns the function that sends a probe, or nil. The caller holds m.mu.
func (m *Monitor) probe() (_ func(context.Context), readsLease bool) {
	for _, member := range m.members {
		if member.election.cfg.ReadLease != nil {
			return member.election.probe, true
		}
	}
	return m.probeWithoutLease, false
}

// canNoticeOutage reports whether an outage is known, or a probe could show one. The caller holds m.mu.
func (m *Monitor) canNoticeOutage() bool {
	probe, _ := m.probe()
	return probe != nil || m.history.isAway
}

// renewLeases asks each leader for a write of its Lease. The caller holds m.mu.
func (m *Monitor) renewLeases() {
	for _, member := range m.members {
		if member.renew != nil {
			member.renew()
		}
	}
}

// provableKind returns kind, or Read if no leader has a Lease whose renewal could show that writes work. The caller holds m.mu.
func (m *Monitor) provableKind(kind Kind) Kind {
	if slices.ContainsFunc(m.members, func(member *member) bool { return member.renew != nil }) {
		return kind
	}
	return Read
}

// logger prefers the log of an election, which the user has chosen. The caller holds m.mu.
func (m *Monitor) logger() Log {
	if len(m.members) > 0 {
		return m.members[0].election.cfg.Log
	}
	return m.log
}
