package redlockelect

import (
	"context"
	"flag"
	"fmt"
	"sync"

	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kubelock"
	"github.com/ndyakov/go-redlock/internal/leaderflags"
	"github.com/ndyakov/go-redlock/internal/redislog"
)

// Elector runs the elections of a process. The zero value is ready to use. It is safe for concurrent use once the flags are parsed,
// and must not be copied.
type Elector struct {
	flags *settings // It is nil before BindFlags.

	mu        sync.Mutex
	monitors  map[string]*kubeapi.Monitor // The key is the host.
	lastTerms map[leaseID]kubelock.LastTerm
}

// settings are the values of the flags and variables.
type settings struct {
	redis          connect.Config
	maxAPIOutage   leaderflags.Duration
	noProofOfDeath bool
}

// BindFlags adds --leader-elect-redis, and the other flags of docs/connect.md#settings under that prefix. It also adds
// --leader-elect-redis-max-api-outage and --leader-elect-redis-proof-of-death. They mean the same as in package redlockctrl. A flag
// overrides its variable, and the variables work without this call.
func (e *Elector) BindFlags(flags *flag.FlagSet) {
	if e.flags == nil {
		e.flags = ptr.To(defaults())
	}
	s := e.flags
	s.redis.BindFlags(flags, leaderflags.Prefix)
	leaderflags.MaxAPIOutage(&s.maxAPIOutage).Bind(flags, leaderflags.Prefix)
	leaderflags.BindProofOfDeath(flags, leaderflags.Prefix, &s.noProofOfDeath)
}

// defaults expects that Redis may lose its data, as a manager does.
func defaults() (s settings) {
	s.redis.Manager.Volatile = true
	return s
}

func (e *Elector) readSettings() (settings, error) {
	s := defaults()
	if e.flags != nil {
		s = *e.flags
	}
	if err := s.redis.ReadEnvironment(); err != nil {
		return s, err
	}
	err := leaderflags.MaxAPIOutage(&s.maxAPIOutage).ReadEnvironment()
	return s, err
}

// RunOrDie replaces leaderelection.RunOrDie. Without an address of Redis it only calls that function. Like that function, it returns
// after one term or when ctx ends, and panics if its configuration is invalid. You may call it in a loop, and for several Leases at
// once. The rest of this comment describes a call with an address.
//
// config.Lock must be client-go's *LeaseLock, which gives the name of the election, the identity, the client and the event recorder.
// Leave Coordinated and Recovery off. The election logs to klog.FromContext(ctx), and so does go-redis. Clusters that share a Redis
// and the name of a Lease each need their own database, as in redis://HOST:6379/2.
//
// In the context of OnStartedLeading, election.EpochFrom returns the epoch. That context ends as soon as the lease is lost, and
// OnStoppedLeading follows at once. A restore of etcd ends the call in followers too, because their caches are wrong.
//
// A leader steps down if it alone has lost the API server, or at "redlock step-down". Let OnStartedLeading return when its context has
// ended and the work has stopped: the lease is then released even without ReleaseOnCancel. OnStoppedLeading waits for that for one
// RetryPeriod at most. Otherwise the next leader waits for another LeaseDuration, because the work may still run.
//
// Unlike client-go, a process does not take a Lease just because that names its identity, which another process may still use. It
// takes the Lease at once if the holder was an earlier call of this Elector, or an earlier process of this container.
func (e *Elector) RunOrDie(ctx context.Context, config leaderelection.LeaderElectionConfig) {
	if err := e.connectAndRun(ctx, config); err != nil {
		panic(fmt.Errorf("redlockelect: %w", err))
	}
}

func (e *Elector) connectAndRun(ctx context.Context, config leaderelection.LeaderElectionConfig) error {
	s, err := e.readSettings()
	if err != nil {
		return err
	}
	logger := klog.FromContext(ctx).WithName("redlock")
	if len(s.redis.Addresses) == 0 {
		logger.Info("Electing with a Kubernetes Lease: Redis has no address")
		leaderelection.RunOrDie(ctx, config)
		return nil
	}
	s.redis.Manager.Logger = logger
	redislog.SendTo(logger.WithName("go-redis"), true)
	redis, err := connect.Open(s.redis)
	if err != nil {
		return err
	}
	defer redis.Close()
	return e.runOn(ctx, redis, s, config)
}
