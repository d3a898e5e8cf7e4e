package kubelock

import (
	"cmp"
	"fmt"
	"time"

	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config describes one candidate. resourcelock.Config explains the fields that have no comment here.
type Config struct {
	candidate.Config
	LeaseDuration     time.Duration
	EventRecorder     rl.EventRecorder
	OrLease, AndLease *Lease
	MaxAPIOutage      time.Duration
	FastHandover      bool

	// Driver says what the owner of the Lock reports at the end of a term.
	Driver Driver

	// PollPeriod is the time between a follower's reads of the Kubernetes Lease. It defaults to the RetryPeriod.
	PollPeriod time.Duration

	// APIServer judges the API server of the Lease, and by default the Lock makes its own. With
	// Redis alone it is optional, and judges the program's server.
	APIServer *kubeapi.Election

	// LastTerm comes from an earlier Lock of this process for the same election, whose elector has returned.
	LastTerm LastTerm

	// LastMetrics are those of that Lock, or nil. Their counters go on.
	LastMetrics *leadermetrics.Metrics
}

// Lease has the fields of resourcelock.Lease.
type Lease struct {
	Client coordinationv1client.LeasesGetter
	Name   string
	Labels map[string]string
}

// New returns a lock. It does no I/O.
func New(cfg Config) (*Lock, error) {
	l, err := newLock(cfg)
	if err != nil {
		return nil, fmt.Errorf("resourcelock: Config.%w", err)
	}
	return l, nil
}

// newLock returns errors that begin with the name of a field.
func newLock(cfg Config) (*Lock, error) {
	lease, renewDeadline := cfg.LeaseDuration, time.Duration(0)
	candidate.DefaultDurations(&lease, &renewDeadline, &cfg.RetryPeriod)
	cfg.PollPeriod = cmp.Or(cfg.PollPeriod, cfg.RetryPeriod)
	cfg.Logger = cfg.Logger.WithValues("lease", cfg.Namespace+"/"+cfg.Name)
	c, err := candidate.New(cfg.Config)
	if err != nil {
		return nil, err
	}
	if err := cfg.checkDurations(); err != nil {
		return nil, err
	}
	c.WarnThroughSlog(lease)
	cfg.Identity = c.Identity
	l := &Lock{cfg: cfg, candidate: c, contexts: make(map[*workContext]struct{}), driver: cfg.Driver, last: cfg.LastTerm}
	l.metrics = leadermetrics.AttachAfter(c, cfg.LastMetrics)
	l.cfg.LastMetrics = nil // Otherwise each Lock of a loop would keep all earlier ones in memory.
	l.store, err = newStore(l)
	return l, err
}

func (c Config) checkDurations() error {
	if err := c.checkTTL(c.LeaseDuration); err != nil && c.LeaseDuration != 0 {
		return fmt.Errorf("LeaseDuration is %v: %w", c.LeaseDuration, err)
	}
	if c.RetryPeriod < 0 {
		return fmt.Errorf("RetryPeriod is %v: it must not be negative", c.RetryPeriod)
	}
	if d := c.MaxAPIOutage; d != 0 && (d < c.LeaseDuration || d > kubelease.MaxDuration) {
		return fmt.Errorf("MaxAPIOutage is %v: it must be from the LeaseDuration to %v", d, kubelease.MaxDuration)
	}
	return nil
}

func (c Config) checkTTL(ttl time.Duration) error {
	if ttl < time.Millisecond || ttl > redlock.MaxExpiry {
		return fmt.Errorf("a lease lasts from 1ms to %v", redlock.MaxExpiry)
	}
	if c.Manager.Validity(ttl) <= 0 {
		return fmt.Errorf("it must be longer than the clock drift allowance")
	}
	return nil
}

// ttl returns the TTL of a new term, given the elector's record.
func (c Config) ttl(want rl.LeaderElectionRecord) (time.Duration, error) {
	if elector := time.Duration(want.LeaseDurationSeconds) * time.Second; c.LeaseDuration != 0 {
		if c.LeaseDuration < elector { // The lease could expire between two renewals.
			return 0, fmt.Errorf("resourcelock.Config.LeaseDuration is %v, and the elector's LeaseDuration is %v: "+
				"set both to the same value, or do not set the first one", c.LeaseDuration, elector)
		}
		return c.LeaseDuration, nil
	}
	if want.LeaseDurationSeconds <= 0 {
		return 0, fmt.Errorf("LeaseDurationSeconds is %d: client-go truncates LeaseDuration to whole seconds; "+
			"set resourcelock.Config.LeaseDuration to the exact duration", want.LeaseDurationSeconds)
	}
	ttl := time.Duration(want.LeaseDurationSeconds) * time.Second
	if err := c.checkTTL(ttl); err != nil {
		return 0, fmt.Errorf("LeaseDurationSeconds is %d: %w", want.LeaseDurationSeconds, err)
	}
	return ttl, nil
}
