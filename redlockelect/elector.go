package redlockelect

import (
	"context"
	"flag"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/leaderflags"
	"github.com/ndyakov/go-redlock/internal/warning"
)

// Elector runs the elections of a process, which share one connection to Redis. The zero value is ready to use. It is safe for
// concurrent use once the flags are parsed, and must not be copied.
type Elector struct {
	// Registerer gets the metrics of each election with Redis: see
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics. They stay registered until the context of that election
	// ends, so their counters go on from one call to the next. Default: no metrics.
	Registerer prometheus.Registerer

	flags    *settings // It is nil before BindFlags.
	redis    sharedConnection
	warnings warning.Limit

	mu       sync.Mutex
	monitors map[string]*kubeapi.Monitor // The key is the host.
	memories map[leaseID]memory
}

// BindFlags adds --leader-elect-redis, and the other flags of https://github.com/ndyakov/go-redlock/blob/main/docs/connect.md#settings
// under that prefix. It also adds --leader-elect-redis-max-api-outage and --leader-elect-redis-proof-of-death. They mean the same as in
// package redlockctrl. A flag overrides its variable, and the variables work without this call. An empty address is the same as none.
func (e *Elector) BindFlags(flags *flag.FlagSet) {
	if e.flags == nil {
		e.flags = ptr.To(defaults())
	}
	s := e.flags
	s.redis.BindFlags(flags, leaderflags.Prefix)
	leaderflags.MaxAPIOutage(&s.maxAPIOutage).Bind(flags, leaderflags.Prefix)
	leaderflags.BindProofOfDeath(flags, leaderflags.Prefix, &s.noProofOfDeath)
}

// RunOrDie replaces leaderelection.RunOrDie. Without an address of Redis it runs client-go's own elector. Like that function, it returns
// after one term or when ctx ends, and panics if its configuration is invalid. You may call it in a loop, from OnStoppedLeading, and
// for several Leases at once. The rest of this comment describes a call with an address.
//
// config.Lock must be client-go's *LeaseLock, which gives the name of the election, the identity, the client and the event recorder.
// Coordinated and Recovery are refused. The election logs to klog.FromContext(ctx), and so does go-redis. Clusters that share a Redis
// and the name of a Lease each need their own database, as in redis://HOST:6379/2.
//
// This package has no WriteGate, with or without an address. A program with Recovery needs that gate, so it must keep client-go's own
// elector, or turn Recovery off.
//
// In the context of OnStartedLeading, election.EpochFrom returns the epoch. That context ends as soon as the lease is lost, and
// OnStoppedLeading follows at once. A restore of etcd ends the call in followers too, because their caches are wrong.
//
// A leader also steps down, whatever ReleaseOnCancel says. The context then ends, and the lease is released when both callbacks have
// returned. If the program exits in OnStoppedLeading, or if the leader alone has lost the API server, the next leader waits for
// LeaseDuration minus RenewDeadline instead. See https://github.com/ndyakov/go-redlock/blob/main/docs/client-go.md#stopping.
//
// Unlike client-go, a process does not take a Lease just because that names its identity, which another process may still use. It
// takes the Lease at once if the holder was an earlier call of this Elector, or an earlier process of this container. Until it leads
// itself, OnNewLeader does not get its identity.
func (e *Elector) RunOrDie(ctx context.Context, config leaderelection.LeaderElectionConfig) {
	le, err := e.configure(config)
	if err == nil {
		err = le.run(ctx)
	}
	if err != nil {
		panic(wrap(err))
	}
}
