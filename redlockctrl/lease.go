package redlockctrl

import (
	"cmp"
	"net/http"
	"reflect"

	coordinationv1client "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
)

// leaseOf returns the Kubernetes Lease that a manager with these options would hold. Its client has no rate limit: the controllers could
// use up a shared one, and the election paces its requests itself.
func (m *Manager) leaseOf(cluster *rest.Config, o manager.Options) (_ *kubelock.Lease, err error) {
	config := rest.AddUserAgent(rest.CopyConfig(cmp.Or(o.LeaderElectionConfig, cluster)), "leader-election")
	config.RateLimiter, config.QPS = nil, -1
	lease := &kubelock.Lease{Name: o.LeaderElectionID, Labels: o.LeaderElectionLabels}
	if o.LeaderElectionConfig != nil {
		lease.Client, err = coordinationv1client.NewForConfig(config)
		return lease, err
	}
	shared := &http.Client{Transport: transport.NewUserAgentRoundTripper(config.UserAgent, controllersTransport{m}), Timeout: config.Timeout}
	lease.Client, err = coordinationv1client.NewForConfigAndClient(config, shared)
	return lease, err
}

// isSameAccess reports whether the election reaches the same server as the controllers, with the same credentials. election may be nil.
func isSameAccess(cluster, election *rest.Config) bool {
	access := func(c *rest.Config) rest.Config {
		return rest.Config{
			Host: c.Host, TLSClientConfig: c.TLSClientConfig, BearerToken: c.BearerToken, BearerTokenFile: c.BearerTokenFile,
			Username: c.Username, AuthProvider: c.AuthProvider, ExecProvider: c.ExecProvider,
		}
	}
	return election == nil || reflect.DeepEqual(access(cluster), access(election))
}
