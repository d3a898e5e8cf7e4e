package redlockctrl

import (
	"context"
	"fmt"
	"net/http"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kubelease"
	"github.com/ndyakov/go-redlock/internal/kubelock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// monitorAPIServer returns the Monitor of the controllers' API server, and the rest.Config for the manager. If the lock has a Lease
// on that server, it gets the same Monitor.
func (m *Manager) monitorAPIServer(c Config, cluster *rest.Config, o manager.Options, lock *kubelock.Config) (*kubeapi.Monitor, *rest.Config, error) {
	server, _, err := rest.DefaultServerUrlFor(cluster)
	if err != nil {
		return nil, nil, err
	}
	endpoints := kubeapi.Endpoints{Server: server, Client: &http.Client{Transport: controllersTransport{m}}}
	durations := kubeapi.Durations{LeaseDuration: *o.LeaseDuration, RetryPeriod: *o.RetryPeriod}
	config := kubeapi.Config{
		Durations: func() kubeapi.Durations { return durations }, Probe: endpoints.Live, IsReady: endpoints.IsReady, Log: lock.Logger.Info,
		HasLease: lock.OrLease != nil && isSameAccess(cluster, o.LeaderElectionConfig),
	}
	if config.HasLease {
		config.Probe = kubelease.Probe(lock.OrLease.Client, lock.Namespace, lock.OrLease.Name)
	}
	monitor := kubeapi.NewMonitor(config)
	if config.HasLease {
		lock.Monitor = monitor
	}
	if !c.NoWaitForAPIServer {
		cluster = rest.CopyConfig(cluster)
		cluster.Wrap(monitor.Wrap(server.Host))
	}
	return monitor, cluster, nil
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

// apiMonitor is a Runnable of every replica. The manager starts those after its caches, and stops them first. So no request waits for
// the API server during the start or the shutdown.
type apiMonitor struct {
	monitor *kubeapi.Monitor
	lock    *resourcelock.Lock
}

func (apiMonitor) NeedLeaderElection() bool { return false }

func (a apiMonitor) Start(ctx context.Context) error {
	hasLed := func() bool { return candidate.From(ctx).Lease != nil }
	switch err := a.monitor.Run(ctx, hasLed); {
	case err == nil:
		return nil
	case hasLed():
		return fmt.Errorf("redlockctrl: leading %s as %s: %w: %w", a.lock.Describe(), a.lock.Identity(), candidate.ErrLost, err)
	default:
		return fmt.Errorf("redlockctrl: following %s as %s: %w", a.lock.Describe(), a.lock.Identity(), err)
	}
}
