package redlockelect

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
)

// run is one campaign with Redis, and its term.
type run struct {
	elector  *Elector
	settings settings
	redis    *connect.Connection
	logger   logr.Logger

	lease     leaseID
	lock      *kubelock.Lock
	api       *kubeapi.Election
	callbacks *callbacks
	stock     *leaderelection.LeaderElector
}

// newRun does no I/O. Unless it fails, the caller must call e.redis.leave.
func (e *Elector) newRun(s settings, config leaderelection.LeaderElectionConfig, logger logr.Logger) (*run, error) {
	lease, err := validate(s, config)
	if err != nil {
		return nil, err
	}
	s.redis.Manager.Logger = logger
	r := &run{elector: e, settings: s, logger: logger}
	if r.redis, err = e.redis.join(s.redis); err != nil {
		return nil, err
	}
	if err = r.makeLock(lease, config); err == nil {
		err = r.makeElector(config)
	}
	if err != nil {
		e.redis.leave()
		return nil, err
	}
	return r, nil
}

// meanJitter is the average time between two reads of client-go's follower, in RetryPeriods.
const meanJitter = 1 + leaderelection.JitterFactor/2

func (r *run) makeLock(lease *rl.LeaseLock, config leaderelection.LeaderElectionConfig) error {
	api, err := r.elector.newAPIServer(lease, config.LeaseDuration, r.logger)
	if err != nil {
		return err
	}
	r.lease, r.api = leaseID{api.host, lease.Describe()}, api.election
	earlier := r.elector.recall(r.lease)
	r.lock, err = kubelock.New(kubelock.Config{
		Config: candidate.Config{
			Manager: r.redis.Manager, Namespace: lease.LeaseMeta.Namespace, Name: lease.LeaseMeta.Name, Identity: lease.Identity(),
			RetryPeriod: config.RetryPeriod, QuorumFencing: true, ProofOfDeath: !r.settings.noProofOfDeath, Logger: r.logger,
		},
		LeaseDuration: config.LeaseDuration,
		PollPeriod:    time.Duration(meanJitter * float64(config.RetryPeriod)),
		Driver:        kubelock.WrappedElector,
		MaxAPIOutage:  r.settings.maxAPIOutage.Value,
		OrLease:       &kubelock.Lease{Client: api.leases, Labels: lease.Labels},
		APIServer:     api.election,
		EventRecorder: lease.LockConfig.EventRecorder,
		LastTerm:      earlier.lastTerm,
		LastMetrics:   earlier.metrics,
	})
	return err
}

func (r *run) makeElector(config leaderelection.LeaderElectionConfig) (err error) {
	user, onStopped := config.Callbacks, config.Callbacks.OnStoppedLeading
	var remembered kubelock.LastTerm
	user.OnStoppedLeading = func() {
		remembered = r.elector.rememberTerm(r) // The program may begin its next campaign in the callback.
		onStopped()
	}
	c := newCallbacks(user, r.lock)
	config.Lock = r.lock.Campaign(c.onNewLeader)
	config.Callbacks.OnNewLeader = c.onNewLeader
	config.Callbacks.OnStartedLeading = func(ctx context.Context) {
		if r.elector.redis.joinIfOpen() { // The release may follow after the elector has returned.
			defer r.elector.redis.leave()
		}
		c.onStartedLeading(ctx)
	}
	config.Callbacks.OnStoppedLeading = func() {
		c.onStoppedLeading()
		if r.elector.recall(r.lease).lastTerm == remembered { // A release after the callback shortens the pause.
			r.elector.rememberTerm(r)
		}
	}
	r.callbacks = c
	r.stock, err = leaderelection.NewLeaderElector(config)
	return err
}

// elect runs client-go's elector, and beside it the Monitor of the API server.
func (r *run) elect(parent context.Context) {
	r.lock.LogStart(r.redis.String(), r.settings.redis.Manager.Volatile)
	r.elector.registerMetrics(parent, r)

	var background sync.WaitGroup
	defer background.Wait()
	ctx, abort := context.WithCancelCause(parent)
	defer abort(nil)
	ctx, cancel := r.lock.Context(ctx)
	defer cancel()

	background.Go(func() {
		if err := r.api.Run(ctx, func() bool { return r.lock.Epoch() != 0 }); err != nil {
			r.logger.Error(err, "Leaving the election", "lease", r.lease.name)
			abort(fmt.Errorf("%w: %w", candidate.ErrLost, err))
		}
	})
	r.stock.Run(ctx)
}
