package redlockelect

import (
	"net/http"
	"net/url"
	"time"

	"github.com/go-logr/logr"
	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
)

// WrapTransport is for rest.Config.Wrap. It lets requests wait out an API server outage, but only while RunOrDie runs with Redis.
//
// Deprecated: Use apiwait.Enable, which does the same, and also works without a Redis address.
func (e *Elector) WrapTransport(next http.RoundTripper) http.RoundTripper {
	return &transport{elector: e, next: next}
}

// transport looks for its Monitor at each request, because WrapTransport does not learn the host.
type transport struct {
	elector *Elector
	next    http.RoundTripper
}

// WrappedRoundTripper lets client-go find the TLS settings and the idle connections.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.elector.monitorOf(r.URL.Host).Transport(r.URL.Host, t.next).RoundTrip(r)
}

func (e *Elector) monitorOf(host string) *kubeapi.Monitor {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.monitors == nil {
		e.monitors = make(map[string]*kubeapi.Monitor)
	}
	if e.monitors[host] == nil {
		e.monitors[host] = kubeapi.NewMonitor(klog.InfoS)
	}
	return e.monitors[host]
}

// apiServer is the server that has the Lease.
type apiServer struct {
	host     string
	leases   coordinationv1client.LeasesGetter
	election *kubeapi.Election
}

// newAPIServer uses the connection of the program's client, but not its rate limit, which the program's work could use up.
func (e *Elector) newAPIServer(lease *rl.LeaseLock, leaseDuration time.Duration, logger logr.Logger) (apiServer, error) {
	api := apiServer{leases: lease.Client}
	var monitor *kubeapi.Monitor
	if server, next := endpointOf(lease.Client); server != nil {
		leases, err := coordinationv1client.NewForConfigAndClient(&rest.Config{Host: server.String(), QPS: -1}, &http.Client{Transport: next})
		if err != nil {
			return api, err
		}
		api.host, api.leases = server.Host, leases
		monitor = e.monitorOf(server.Host) // The program may give WrapTransport only to the clients of its informers.
		monitor.RecordAddress(server)
	}
	api.election = kubeapi.NewElection(kubeapi.ElectionConfig{
		Monitor:       monitor,
		LeaseDuration: func() time.Duration { return leaseDuration },
		ReadLease:     kubelease.Probe(api.leases, lease.LeaseMeta.Namespace, lease.LeaseMeta.Name),
		HasCache:      func() bool { return true }, // The program's informers may use a client that we do not see.
		Log:           logger.Info,
	})
	return api, nil
}

// endpointOf returns the address and the transport of a clientset's client. The address is nil for a fake or a wrapper.
func endpointOf(leases coordinationv1client.LeasesGetter) (*url.URL, http.RoundTripper) {
	typed, ok := leases.(*coordinationv1client.CoordinationV1Client)
	if !ok {
		return nil, nil
	}
	client, ok := typed.RESTClient().(*rest.RESTClient)
	if !ok || client.Client == nil {
		return nil, nil
	}
	return client.Get().AbsPath().Timeout(0).URL(), client.Client.Transport
}
