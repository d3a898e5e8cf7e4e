// Package candidate is one contender for the lease of an election or a job. It owns the keys, the identity, the defaults, what is
// stored with the lease, and the life of a term:
//
//	Acquire --> Begin --> Stop --> MarkReturned --> End --> Release
//	            the work  it is    it has           no longer
//	            begins    told     returned         leading
//
// After a loss End comes at once, and ReleaseLost takes the place of Release.
//
// The packages election, resourcelock and internal/runs are its drivers: they say when to campaign, and how to call the user.
// It imports neither Kubernetes nor Prometheus, so that jobs need neither.
package candidate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/health"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config has the fields that the public configurations share, under the same names.
type Config struct {
	Manager             *redlock.Manager
	Namespace, Name     string
	Identity, Advertise string
	QuorumFencing       bool
	FenceFloor          func(context.Context) (uint64, error)

	Priority         int
	CanWork          func(context.Context) error
	HealthCheck      func(context.Context) error
	FailureThreshold int
	RetryPeriod      time.Duration // The checks run once per RetryPeriod, and the waits for better ranks scale with it.
	StopTimeout      time.Duration
	ProofOfDeath     bool

	NoHistory bool
	Logger    logr.Logger
}

// Metrics counts what happens to a candidate.
type Metrics interface {
	CountTransition()
	ObserveRenewal(time.Duration)
	CountLoss(redlock.LossReason)
}

// Candidate reads the lease and acquires it, with a lock delay. It is safe for concurrent use.
type Candidate struct {
	Keys     Keys
	Election string // Election has the form namespace/name.
	Identity string
	Logger   logr.Logger
	Health   *health.Monitor // Health is nil without a HealthCheck.
	Metrics  Metrics         // A driver may set Metrics before the first attempt.
	Warner   *Warner         // Warner is nil until WarnThroughSlog is called.

	// LeaseName names the Kubernetes Lease that decides the terms, if one does. It may be set before the first read.
	LeaseName string

	cfg        Config
	isJob      bool
	counterKey string   // The key is empty if terms have no epochs.
	instance   Instance // The instance is zero without ProofOfDeath.
	witness    *redlock.Witness
	ability    *health.Monitor // This monitor runs CanWork, and is nil without that check.

	// latest is the last term whose work has begun.
	latest atomic.Pointer[Term]

	warnsWithoutEpoch sync.Once

	mu        sync.Mutex
	observed  observations
	challenge challenge
	crashes   crashes
}

// New returns a candidate of an election. It does no I/O. An error begins with the name of a field.
func New(cfg Config) (*Candidate, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.Identity = cmp.Or(cfg.Identity, DefaultIdentity())
	cfg.Logger = cfg.Logger.WithValues("identity", cfg.Identity)
	return newCandidate(cfg, false), nil
}

// NewJob returns a candidate for the runs of a job, whose driver has checked cfg. It always has epochs, and no rank.
func NewJob(cfg Config) *Candidate { return newCandidate(cfg, true) }

func newCandidate(cfg Config, isJob bool) *Candidate {
	c := &Candidate{
		Keys: KeysOf(cfg.Namespace, cfg.Name), Election: cfg.Namespace + "/" + cfg.Name, Identity: cfg.Identity, Logger: cfg.Logger,
		cfg: cfg, isJob: isJob, observed: observations{transitions: -1},
	}
	if isJob {
		c.counterKey = c.Keys.Fence
	} else if cfg.hasEpochs() {
		c.counterKey = c.Keys.Epoch
	}
	if cfg.ProofOfDeath {
		c.instance = ParseInstance(MountInfo(cfg.Manager))
	}
	c.witness = cfg.Manager.NewWitness(c.Keys.Lease, c.counterKey, cfg.Logger)
	c.Health = health.New(health.Config{Check: cfg.HealthCheck, Period: cfg.RetryPeriod, Threshold: cfg.FailureThreshold, Logger: cfg.Logger})
	c.ability = health.New(health.Config{
		Check: cfg.CanWork, Period: cfg.RetryPeriod, Threshold: cfg.FailureThreshold, Logger: cfg.Logger,
		Fails: "This candidate cannot work at present", Recovers: "This candidate can work again",
	})
	return c
}

func (c Config) hasEpochs() bool { return c.QuorumFencing || c.Manager.Mode() == redlock.ModeSingle }

func (c Config) validate() error {
	if _, err := NewKeys(c.Namespace, c.Name); err != nil {
		return err
	}
	switch {
	case c.Manager == nil:
		return errors.New("Manager is nil: the election needs it for its lease")
	case c.Priority < math.MinInt32 || c.Priority > math.MaxInt32:
		return fmt.Errorf("Priority is %d: it must be from %d to %d", c.Priority, math.MinInt32, math.MaxInt32)
	case c.FailureThreshold < 0:
		return fmt.Errorf("FailureThreshold is %d: it must not be negative", c.FailureThreshold)
	case c.StopTimeout < 0:
		return fmt.Errorf("StopTimeout is %v: it must not be negative", c.StopTimeout)
	case c.FenceFloor != nil && !c.hasEpochs():
		return errors.New("FenceFloor is set: with a Redlock Manager it needs QuorumFencing")
	}
	if err := CheckAdvertised("Advertise", c.Advertise); err != nil {
		return err
	}
	return checkIdentity(c.Identity, c.Advertise)
}

// Leading returns the term in which this candidate leads now, or nil.
func (c *Candidate) Leading() *Term {
	if t := c.latest.Load(); t.Leading() {
		return t
	}
	return nil
}
