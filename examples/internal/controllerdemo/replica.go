package controllerdemo

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/examples/internal/demokit"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

const (
	// identityVariable makes a process a replica, and gives its name.
	identityVariable = "EXAMPLE_CONTROLLER_REPLICA"

	namespace     = "default"
	leaseDuration = 3 * time.Second
	renewDeadline = 2 * time.Second
	retryPeriod   = 500 * time.Millisecond
)

// noCluster fails every request to the API server without using the network.
var noCluster = &rest.Config{
	Host:  demokit.NoCluster.Host,
	Proxy: http.ProxyURL(nil),
	Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the demo runs without a cluster")
	},
}

// runReplica runs a manager until ctx or the demo ends. Redis alone elects, because there is no cluster for a Lease.
func runReplica(ctx context.Context, o options, identity string) error {
	ctrl.SetLogger(logr.FromSlogHandler(slog.NewTextHandler(os.Stderr, nil)))
	klog.SetLogger(ctrl.Log)
	// With Durable the epochs count from 1, which is easier to follow than timestamps.
	leader := redlockctrl.Config{Redis: o.connection, Identity: identity, Durable: true}
	mgr, err := leader.NewManager(noCluster, ctrl.Options{
		Metrics:                       metricsserver.Options{BindAddress: "0"},
		LeaderElectionNamespace:       namespace,
		LeaderElectionID:              o.name,
		LeaderElectionReleaseOnCancel: true,
		LeaseDuration:                 ptr.To(leaseDuration),
		RenewDeadline:                 ptr.To(renewDeadline),
		RetryPeriod:                   ptr.To(retryPeriod),
	})
	if err != nil {
		return err
	}
	events := newReporter(os.Stdout, identity)
	work := &job{store: servers{mgr.Redis}.store(o), events: events, log: ctrl.Log}
	if err := errors.Join(mgr.Add(startReporter{events}), mgr.Add(work)); err != nil {
		return err
	}
	return mgr.Start(demokit.UntilEnd(ctx))
}
