package redlockelect

import (
	"net/http"

	"github.com/go-logr/logr"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kubelease"
)

// WrapTransport is for rest.Config.Wrap. It lets requests that fail in an outage of the API server wait for its end. Without it, the
// informers of a leader that has lived through an outage back off, and may see no change for a minute.
//
// Only the requests of informers wait, and for one LeaseDuration at most those with the context of OnStartedLeading. A write that may
// have arrived is never repeated. Requests wait only while RunOrDie runs with Redis, for a LeaseLock whose Client is the
// CoordinationV1 of a clientset for the same server.
func (e *Elector) WrapTransport(next http.RoundTripper) http.RoundTripper {
	return &transport{elector: e, next: next}
}

// transport looks for its Monitor at each request, because the program makes its clients before an election runs.
type transport struct {
	elector *Elector
	next    http.RoundTripper
}

// WrappedRoundTripper lets client-go find the TLS settings and the idle connections.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	next := t.next
	if monitor := t.elector.monitorOf(r.URL.Host); monitor != nil {
		next = monitor.Wrap(r.URL.Host)(next)
	}
	return next.RoundTrip(r)
}

// monitorOf returns the Monitor of the oldest election on this host, or nil.
func (e *Elector) monitorOf(host string) *kubeapi.Monitor {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range e.running {
		if r.lease.host == host {
			return r.monitor
		}
	}
	return nil
}

// apiServer is the server that has the Lease.
type apiServer struct {
	host    string
	leases  coordinationv1client.LeasesGetter
	monitor *kubeapi.Monitor
}

// newAPIServer uses the connection of the program's client, but not its rate limit, which the program's work could use up.
func newAPIServer(lease *rl.LeaseLock, config leaderelection.LeaderElectionConfig, logger logr.Logger) (apiServer, error) {
	api := apiServer{leases: lease.Client}
	durations := kubeapi.Durations{LeaseDuration: config.LeaseDuration, RetryPeriod: config.RetryPeriod}
	monitor := kubeapi.Config{Durations: func() kubeapi.Durations { return durations }, HasLease: true, Log: logger.Info}
	if endpoints, isKnown := endpointsOf(lease.Client); isKnown {
		leases, err := coordinationv1client.NewForConfigAndClient(&rest.Config{Host: endpoints.Server.String(), QPS: -1}, endpoints.Client)
		if err != nil {
			return api, err
		}
		api.host, api.leases, monitor.IsReady = endpoints.Server.Host, leases, endpoints.IsReady
	}
	monitor.Probe = kubelease.Probe(api.leases, lease.LeaseMeta.Namespace, lease.LeaseMeta.Name)
	api.monitor = kubeapi.NewMonitor(monitor)
	api.monitor.RecordWatch() // The program may have started its informers before this election.
	return api, nil
}

// endpointsOf returns the address and the connection of a clientset's client. It reports false for a fake or a wrapper.
func endpointsOf(leases coordinationv1client.LeasesGetter) (kubeapi.Endpoints, bool) {
	typed, ok := leases.(*coordinationv1client.CoordinationV1Client)
	if !ok {
		return kubeapi.Endpoints{}, false
	}
	client, ok := typed.RESTClient().(*rest.RESTClient)
	if !ok || client.Client == nil {
		return kubeapi.Endpoints{}, false
	}
	server := client.Get().AbsPath().Timeout(0).URL()
	return kubeapi.Endpoints{Server: server, Client: &http.Client{Transport: client.Client.Transport}}, true
}
