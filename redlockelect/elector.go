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

// Elector runs a process's elections over one shared Redis connection. The zero value is ready to use. It is safe for concurrent use once
// the flags are parsed, and must not be copied.
type Elector struct {
	// Registerer registers the metrics of each election that uses Redis: see
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics. They stay registered until the election's context ends, so
	// counters keep their values across calls. Default: no metrics.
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

// RunOrDie replaces leaderelection.RunOrDie. Without a Redis address it runs client-go's own elector. Like client-go's function, it returns
// after one term or when ctx ends, and panics if its configuration is invalid. You may call it in a loop, from OnStoppedLeading, and for
// several Leases at once. The rest of this comment describes a call with an address.
//
// config.Lock must be client-go's *LeaseLock, which provides the election name, identity, client and event recorder. Coordinated and
// Recovery are rejected. The election and go-redis log to klog.FromContext(ctx). Clusters that share a Redis and a Lease name each need
// their own database, as in redis://HOST:6379/2.
//
// This package has no WriteGate, with or without an address. A program with Recovery needs that gate, so it must keep client-go's own
// elector, or turn Recovery off.
//
// election.EpochFrom returns the epoch from the OnStartedLeading context. That context is cancelled as soon as the lease is lost, and
// OnStoppedLeading is called immediately. After an etcd restore, RunOrDie returns on followers too, because their caches are invalid.
//
// A leader can also step down, regardless of ReleaseOnCancel. The context is then cancelled, and the lease is released when both callbacks
// have returned. If the program exits in OnStoppedLeading, or if only the leader cannot reach the API server, the next leader waits for
// LeaseDuration minus RenewDeadline instead. See https://github.com/ndyakov/go-redlock/blob/main/docs/client-go.md#stopping.
//
// Unlike with client-go, a process does not take a Lease just because the holder has the same identity: another process may still be using
// it. It takes the Lease immediately if the holder was an earlier call on this Elector, or an earlier process in this container.
// OnNewLeader is not called with this process's identity until the process leads.
func (e *Elector) RunOrDie(ctx context.Context, config leaderelection.LeaderElectionConfig) {
	le, err := e.configure(config)
	if err == nil {
		err = le.run(ctx)
	}
	if err != nil {
		panic(wrap(err))
	}
}
