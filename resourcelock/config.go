package resourcelock

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/leadermetrics"
	"github.com/ndyakov/go-redlock/internal/record"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config describes one candidate of one election. Manager and Name are required.
type Config struct {
	// Manager provides the lease. Any number of locks can share one.
	Manager *redlock.Manager

	// Namespace and Name identify the election. Candidates of the election package with the same values compete as well. The
	// keys in Redis are {namespace/name}:lease and {namespace/name}:epoch. Namespace may be empty.
	Namespace, Name string

	// Identity is the name of this candidate for others. Defaults to hostname_uuid.
	Identity string

	// Advertise is a value that others can read while this candidate leads, such as the address at which it serves: see
	// election.Leader. At most 4 KiB of valid UTF-8. It is stored next to client-go's record, and client-go does not see it.
	Advertise string

	// LeaseDuration is the exact TTL of the lease. Defaults to the elector's LeaseDuration, which client-go truncates to whole
	// seconds. Set it to the same value for other durations. With a shorter one the lock refuses to acquire the
	// lease, and client-go logs the error.
	LeaseDuration time.Duration

	// EventRecorder receives the events that client-go records on a Lease object. Defaults to none.
	EventRecorder rl.EventRecorder

	// Logger receives changes of terms (level 0) and details (level 1), with the keys "lease" and "identity". Defaults to no
	// logs.
	Logger logr.Logger

	// QuorumFencing gives terms an epoch with a Redlock Manager, where a majority of the nodes agrees on it. All candidates
	// should have the same value. See redlock.WithQuorumFencing for its cost and conditions. With a single Redis terms always
	// have an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that the epoch of the next term must exceed, such as the highest epoch that the storage has
	// accepted. It is called before every attempt to acquire the lease, and an error fails the attempt. Epochs always exceed
	// the highest one that this lock has observed. With a Redlock Manager it needs QuorumFencing.
	FenceFloor func(context.Context) (uint64, error)

	// FastHandover makes Get wait for a change of leader when a follower asks again about a leader that it knows. An unmodified
	// LeaderElector then takes over within milliseconds instead of at its next RetryPeriod. After a change of leader the elector
	// reads the lease again one RetryPeriod later, and waits from then on; the election package has no such gap. Get waits only if
	// its context has the same Done channel as that of the last call, which an elector ensures. Do not set it for a lock inside a
	// MultiLock.
	FastHandover bool
}

// New returns a lock. It does no I/O. An error names the field of cfg and its value.
func New(cfg Config) (*Lock, error) {
	keys, err := cfg.check()
	if err != nil {
		return nil, fmt.Errorf("resourcelock: Config.%w", err)
	}
	if cfg.Identity == "" {
		if cfg.Identity, err = record.DefaultIdentity(); err != nil {
			return nil, fmt.Errorf("resourcelock: Config.%w", err)
		}
	}
	l := &Lock{cfg: cfg, transitions: -1}
	l.contexts = make(map[*workContext]struct{})
	l.metrics = leadermetrics.New(l.Describe(), nil, l.leadingLock)
	l.log = cfg.Logger.WithValues("lease", l.Describe(), "identity", cfg.Identity)
	l.candidate = record.NewCandidate(cfg.Manager, keys, cfg.hasEpochs(), cfg.FenceFloor, l.log)
	return l, nil
}

func (c Config) check() (record.Keys, error) {
	if c.Manager == nil {
		return record.Keys{}, fmt.Errorf("Manager is nil: the lock needs it for its lease")
	}
	keys, err := record.NewKeys(c.Namespace, c.Name)
	if err != nil {
		return record.Keys{}, err
	}
	if why := record.CheckAdvertised(c.Advertise); why != "" {
		return record.Keys{}, fmt.Errorf("Advertise is %d bytes long: %s", len(c.Advertise), why)
	}
	if why := record.CheckIdentity(c.Identity, c.Advertise); why != "" {
		return record.Keys{}, fmt.Errorf("Identity is %d bytes long: %s", len(c.Identity), why)
	}
	if c.LeaseDuration != 0 {
		if err := c.checkTTL(c.LeaseDuration); err != nil {
			return record.Keys{}, fmt.Errorf("LeaseDuration is %v: %w", c.LeaseDuration, err)
		}
	}
	if c.FenceFloor != nil && !c.hasEpochs() {
		return record.Keys{}, fmt.Errorf("FenceFloor is set: with a Redlock Manager it needs QuorumFencing")
	}
	return keys, nil
}

// hasEpochs reports whether terms have epochs.
func (c Config) hasEpochs() bool { return c.QuorumFencing || c.Manager.Mode() == redlock.ModeSingle }

func (c Config) checkTTL(ttl time.Duration) error {
	if ttl < time.Millisecond || ttl > redlock.MaxExpiry {
		return fmt.Errorf("a lease lasts from 1ms to %v", redlock.MaxExpiry)
	}
	if c.Manager.Validity(ttl) <= 0 {
		return fmt.Errorf("it must be longer than the clock drift that is allowed for")
	}
	return nil
}

// ttl returns the TTL for an acquisition or a renewal, given the elector's record.
func (c Config) ttl(want rl.LeaderElectionRecord) (time.Duration, error) {
	if elector := time.Duration(want.LeaseDurationSeconds) * time.Second; c.LeaseDuration != 0 {
		if c.LeaseDuration < elector { // the lease could expire between two renewals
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
