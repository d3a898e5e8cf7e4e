package redlockctrl

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// CheckAPIServer returns an error while this replica cannot use the API server. It is the manager's built-in check, and works like the
// check in package apiwait. Use it as the HealthCheck of shards, or as the CanWork of a Runnable with its own election.
//
// Without a Redis address it always passes, because the manager is then a plain controller-runtime manager.
func (m *Manager) CheckAPIServer(ctx context.Context) error {
	if m.apiServer == nil {
		return nil
	}
	return m.apiServer.Check(ctx)
}

// joinMonitor connects the election to the Monitor of the controllers' API server. The Lease speaks for that server only if it is there.
func (m *Manager) joinMonitor(cluster *rest.Config, o manager.Options, lock *kubelock.Config) *kubeapi.Election {
	config := kubeapi.ElectionConfig{
		Monitor: m.apiServer, HasCache: m.apiServer.HasWatched, Log: lock.Logger.Info,
		LeaseDuration: func() time.Duration { return lock.LeaseDuration },
	}
	if lock.OrLease != nil {
		if !isSameAccess(cluster, o.LeaderElectionConfig) {
			return kubeapi.NewElection(config)
		}
		config.ReadLease = kubelease.Probe(lock.OrLease.Client, lock.Namespace, lock.OrLease.Name)
	}
	lock.APIServer = kubeapi.NewElection(config)
	return lock.APIServer
}

// controllersTransport sends requests over the connection of the controllers, so that the answers show whether that connection works.
// It can be made before the manager is.
type controllersTransport struct{ m *Manager }

func (t controllersTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if next := t.m.GetHTTPClient().Transport; next != nil {
		return next.RoundTrip(r)
	}
	return http.DefaultTransport.RoundTrip(r)
}

// canWork runs the user's check, if there is one, and names it in its error.
func (c Config) canWork(ctx context.Context) error {
	if c.CanWork == nil {
		return nil
	}
	if err := c.CanWork(ctx); err != nil {
		return fmt.Errorf("Config.CanWork: %w", err)
	}
	return nil
}

// apiMonitor is a Runnable of every replica. It stops the manager if only a new process can use the API server again.
type apiMonitor struct {
	election *kubeapi.Election
	lock     *resourcelock.Lock
}

func (apiMonitor) NeedLeaderElection() bool { return false }

func (a apiMonitor) Start(ctx context.Context) error {
	hasLed := func() bool { return candidate.From(ctx).Lease != nil }
	switch err := a.election.Run(ctx, hasLed); {
	case err == nil:
		return nil
	case hasLed():
		return fmt.Errorf("redlockctrl: leading %s as %s: %w: %w", a.lock.Describe(), a.lock.Identity(), candidate.ErrLost, err)
	default:
		return fmt.Errorf("redlockctrl: following %s as %s: %w", a.lock.Describe(), a.lock.Identity(), err)
	}
}
