package redlockelect

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kubelock"
	"github.com/ndyakov/go-redlock/internal/leaderflags"
)

// leaseID names a Lease among those of all clusters. The host is empty if the Lease's client does not tell it.
type leaseID struct{ host, name string }

// run is one call of RunOrDie with Redis.
type run struct {
	lease  leaseID
	lock   *kubelock.Lock
	api    *kubeapi.Election
	logger logr.Logger
}

// meanJitter is the average time between two reads of client-go's follower, in RetryPeriods.
const meanJitter = 1 + leaderelection.JitterFactor/2

func (e *Elector) runOn(ctx context.Context, redis *connect.Connection, s settings, config leaderelection.LeaderElectionConfig) error {
	lease, err := validate(s, config)
	if err != nil {
		return err
	}
	logger := s.redis.Manager.Logger
	api, err := e.newAPIServer(lease, config.LeaseDuration, logger)
	if err != nil {
		return err
	}
	r := &run{lease: leaseID{api.host, lease.Describe()}, api: api.election, logger: logger}
	r.lock, err = kubelock.New(kubelock.Config{
		Config: candidate.Config{
			Manager: redis.Manager, Namespace: lease.LeaseMeta.Namespace, Name: lease.LeaseMeta.Name, Identity: lease.Identity(),
			RetryPeriod: config.RetryPeriod, QuorumFencing: true, ProofOfDeath: !s.noProofOfDeath, Logger: logger,
		},
		LeaseDuration: config.LeaseDuration,
		PollPeriod:    time.Duration(meanJitter * float64(config.RetryPeriod)),
		MaxAPIOutage:  s.maxAPIOutage.Value,
		OrLease:       &kubelock.Lease{Client: api.leases, Labels: lease.Labels},
		APIServer:     api.election,
		EventRecorder: lease.LockConfig.EventRecorder,
		LastTerm:      e.lastTerm(r.lease),
	})
	if err != nil {
		return err
	}
	r.lock.LogStart(redis.String(), s.redis.Manager.Volatile)
	defer e.keepLastTerm(r)
	r.elect(ctx, config)
	return nil
}

// validate returns the LeaseLock of a configuration that works with Redis.
func validate(s settings, config leaderelection.LeaderElectionConfig) (*rl.LeaseLock, error) {
	if _, err := leaderelection.NewLeaderElector(config); err != nil {
		return nil, err
	}
	lease, isLease := config.Lock.(*rl.LeaseLock)
	switch {
	case !isLease:
		return nil, fmt.Errorf("LeaderElectionConfig.Lock is a %T: give client-go's *LeaseLock, or remove the address of Redis", config.Lock)
	case lease.Client == nil:
		return nil, errors.New("LeaseLock.Client is nil: give clientset.CoordinationV1()")
	case config.Coordinated:
		return nil, errors.New("LeaderElectionConfig.Coordinated is true: turn it off, or remove the address of Redis")
	}
	duration := leaderflags.Duration{Value: config.LeaseDuration, Source: "LeaderElectionConfig.LeaseDuration"}
	return lease, leaderflags.CheckMaxAPIOutage(s.maxAPIOutage, duration)
}

// elect runs client-go's elector, and beside it the Monitor of the API server.
func (r *run) elect(ctx context.Context, config leaderelection.LeaderElectionConfig) {
	var background sync.WaitGroup
	defer background.Wait()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	ctx, cancel := r.lock.Context(ctx)
	defer cancel()

	background.Go(func() {
		if err := r.api.Run(ctx, func() bool { return r.lock.Epoch() != 0 }); err != nil {
			r.logger.Error(err, "Leaving the election", "lease", r.lease.name)
			abort(fmt.Errorf("%w: %w", candidate.ErrLost, err))
		}
	})

	c := &callbacks{user: config.Callbacks, lock: r.lock, retryPeriod: config.RetryPeriod, workStopped: make(chan struct{})}
	config.Lock = r.lock.Campaign(c.onNewLeader)
	config.Callbacks.OnNewLeader = c.onNewLeader
	config.Callbacks.OnStartedLeading = c.onStartedLeading
	config.Callbacks.OnStoppedLeading = func() { c.onStoppedLeading(candidate.From(ctx)) }
	leaderelection.RunOrDie(ctx, config)
}

func (e *Elector) lastTerm(lease leaseID) kubelock.LastTerm {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lastTerms[lease]
}

func (e *Elector) keepLastTerm(r *run) {
	e.mu.Lock()
	defer e.mu.Unlock()
	last := r.lock.LastTerm()
	if last == (kubelock.LastTerm{}) {
		delete(e.lastTerms, r.lease)
		return
	}
	if e.lastTerms == nil {
		e.lastTerms = make(map[leaseID]kubelock.LastTerm)
	}
	e.lastTerms[r.lease] = last
}
