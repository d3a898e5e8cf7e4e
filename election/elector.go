package election

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/redlock"
)

// These errors say why a term's context was cancelled: check context.Cause with errors.Is. The contexts of resourcelock, redlockctrl and
// jobs also report a loss as ErrLost.
var (
	// ErrLost means that the lease was lost: another candidate may lead at any moment, or leads already. It also matches
	// redlock.ErrLockLost.
	ErrLost = candidate.ErrLost

	// ErrSteppedDown means that StepDown or RequestStepDown was called, or that a candidate with a better rank has asked for the lease.
	// The lease is held until the work has returned.
	ErrSteppedDown = candidate.ErrSteppedDown

	// ErrUnhealthy means that Config.HealthCheck has failed too often. It also matches ErrSteppedDown.
	ErrUnhealthy = candidate.ErrUnhealthy

	// ErrStopping means that Run's context has ended. It wraps that context's cause. The lease is held until the work has returned.
	ErrStopping = candidate.ErrStopping
)

// Elector is one candidate in one election. It is safe for concurrent use. IsLeader, Epoch, Leader and Check return immediately, from
// memory.
type Elector struct {
	cfg       Config
	candidate *candidate.Candidate
	lease     string // It has the form namespace/name.
	logger    logr.Logger
	sighting  sighting // Only the goroutine of Run uses it.
	notifier  leaderNotifier
	metrics   *leadermetrics.Metrics // It is nil without Config.Registerer.

	running atomic.Bool
	term    atomic.Pointer[term]  // This is the candidate's latest term, which may have ended.
	failure atomic.Pointer[error] // This is the result of the last attempt to read or acquire the lease.
}

// New returns a candidate, which does nothing until Run is called. An error names the invalid field and its value.
func New(cfg Config) (*Elector, error) {
	candidate.DefaultDurations(&cfg.LeaseDuration, &cfg.RenewDeadline, &cfg.RetryPeriod)
	ownerWarns := cfg.Logger == candidate.OwnerWarns
	if ownerWarns {
		cfg.Logger = logr.Discard()
	}
	c, err := candidate.New(candidate.Config{
		Manager: cfg.Manager, Namespace: cfg.Namespace, Name: cfg.Name, Identity: cfg.Identity, Advertise: cfg.Advertise,
		QuorumFencing: cfg.QuorumFencing, FenceFloor: cfg.FenceFloor,
		Priority: cfg.Priority, CanWork: cfg.CanWork, ProofOfDeath: cfg.ProofOfDeath,
		HealthCheck: cfg.HealthCheck, FailureThreshold: cfg.FailureThreshold, RetryPeriod: cfg.RetryPeriod, StopTimeout: cfg.StopTimeout,
		Logger: cfg.Logger.WithValues("lease", klog.KRef(cfg.Namespace, cfg.Name)),
	})
	if err != nil {
		return nil, fmt.Errorf("election: Config.%w", err)
	}
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if !ownerWarns {
		c.WarnThroughSlog(cfg.LeaseDuration)
	}
	cfg.Identity = c.Identity
	e := &Elector{
		cfg: cfg, candidate: c, lease: c.Election, logger: c.Logger,
		notifier: leaderNotifier{onLeader: cfg.OnLeader, onNewLeader: cfg.Callbacks.OnNewLeader},
	}
	if cfg.Registerer != nil {
		e.metrics = leadermetrics.Attach(c)
	}
	return e, nil
}

// Run competes in the election until ctx ends: it waits for the lease, leads, and waits again after a loss or after StepDown. The package
// comment describes a term.
//
// It returns nil when ctx has ended, the work has returned and the term is over. It returns an error if the Manager is closed, if the
// Elector is already running, or if Config.Registerer rejects the metrics. Redis failures never make Run return. It may be called again
// after it has returned.
func (e *Elector) Run(ctx context.Context) error {
	return e.run(ctx, func(w *redlock.Watch) error {
		for {
			t, err := e.campaign(ctx, w)
			if t == nil {
				return err
			}
			e.lead(ctx, t, e.cfg.Callbacks.OnStartedLeading)
			e.waitUntilEligible(ctx, w, t)
		}
	})
}

// run calls loop while the metrics are registered and the lease is watched.
func (e *Elector) run(ctx context.Context, loop func(*redlock.Watch) error) error {
	defer utilruntime.HandleCrashWithContext(ctx)
	if !e.running.CompareAndSwap(false, true) {
		return fmt.Errorf("election %s: it is already running", e.lease)
	}
	defer e.running.Store(false)
	e.failure.Store(nil)
	if e.metrics != nil {
		if err := e.cfg.Registerer.Register(e.metrics); err != nil {
			return fmt.Errorf("election %s: Config.Registerer rejected the metrics: %w", e.lease, err)
		}
		defer e.cfg.Registerer.Unregister(e.metrics)
	}
	defer e.notifier.drain(e.cfg.RetryPeriod)
	defer e.candidate.StartChecks(ctx)()
	w := candidate.Watch(e.cfg.Manager, e.candidate.Keys, e.cfg.RetryPeriod)
	defer w.Close()
	return loop(w)
}

// Start calls Run, so that an Elector can be added to a controller-runtime manager.
func (e *Elector) Start(ctx context.Context) error { return e.Run(ctx) }

// NeedLeaderElection returns false: a controller-runtime manager starts an Elector whether or not the manager leads.
func (e *Elector) NeedLeaderElection() bool { return false }

// IsLeader reports whether this candidate leads now. It compares clocks, so a process that was paused past the end of its lease sees the
// loss on its first call. It stays true while a stopping leader waits for its work, until OnStoppedLeading is called.
func (e *Elector) IsLeader() bool { return e.currentTerm() != nil }

// Epoch returns the epoch of this candidate's current term. It is 0 when the candidate does not lead, and always 0 with a Redlock Manager
// without Config.QuorumFencing. Work should use EpochFrom with its context instead: another term may have begun since the work was started.
func (e *Elector) Epoch() uint64 {
	if t := e.currentTerm(); t != nil {
		return t.Epoch
	}
	return 0
}

// ValidUntil returns the time until which this candidate leads if its lease is not renewed, and the zero time when it does not lead. Use it
// to tell another process how long it can rely on this candidate.
func (e *Elector) ValidUntil() time.Time {
	if t := e.currentTerm(); t != nil {
		return t.Lock.ValidUntil()
	}
	return time.Time{}
}

// Delayed reports whether this candidate is waiting because Redis may have lost a lease whose leader is still working: see
// redlock.WithLockDelay.
func (e *Elector) Delayed() bool { return e.running.Load() && redlock.DelayOf(e.Err()) > 0 }

// Err returns the error from this candidate's last attempt to read or acquire the lease, or nil.
func (e *Elector) Err() error {
	if err := e.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// currentTerm returns the term in which this candidate leads, or nil.
func (e *Elector) currentTerm() *term {
	if t := e.term.Load(); t != nil && t.Leading() {
		return t
	}
	return nil
}

// Leader returns the last observed leader, with an empty identity if there is no leader. It is always accurate about this candidate.
// Another leader may already have been replaced by one that this candidate has not observed yet. When its Redis reads have failed for the
// leader's LeaseDuration, a follower reports no leader.
func (e *Elector) Leader() (identity string, epoch uint64) {
	if t := e.currentTerm(); t != nil {
		return e.cfg.Identity, t.Epoch
	}
	l := e.notifier.current()
	if t := e.term.Load(); t != nil && l.isTerm(t) { // The notifier learns of the end of this candidate's term a moment later.
		return "", 0
	}
	return l.Identity, l.Epoch
}
