// Command controller is an operator to start from. It elects its leader with a Kubernetes Lease and Redis, and fences its writes with
// the epoch of the leader's term. Copy this folder, and delete demo.go.
package main

import (
	"errors"
	"flag"
	"log/slog"
	"os"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/healthz"

	"github.com/ndyakov/go-redlock/redlockctrl"
)

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	ctrl.SetLogger(logr.FromSlogHandler(slog.Default().Handler()))
	klog.SetLogger(ctrl.Log)
	// A manager leads for one term, so the process ends with it. Kubernetes then starts a new follower.
	if err := run(); err != nil {
		slog.Error("Exiting", "err", err)
		os.Exit(1)
	}
}

func run() error {
	leader := redlockctrl.Config{OrLease: true}
	options := ctrl.Options{
		LeaderElection:   true,
		LeaderElectionID: "example-controller",
		// With these two options, a follower takes over right after a shutdown, and its caches are already full.
		LeaderElectionReleaseOnCancel: true,
		Controller:                    config.Controller{EnableWarmup: ptr.To(true)},
	}
	leader.BindFlags(flag.CommandLine) // This adds --leader-elect-redis and the flags that begin with it.
	flag.StringVar(&leader.Identity, "identity", "", "`name` of this replica (default: the host name and a UUID)")
	flag.StringVar(&options.LeaderElectionNamespace, "namespace", "default", "`namespace` of the Lease and the ConfigMaps")
	flag.StringVar(&options.HealthProbeBindAddress, "health-probe-bind-address", "0", "`address` of /healthz and /readyz, or 0 for none")
	flag.StringVar(&options.Metrics.BindAddress, "metrics-bind-address", "0", "`address` of /metrics, or 0 for none")
	period := flag.Duration("heartbeat", time.Minute, "time between two heartbeats in the leader's log, or 0 for none")
	flag.Parse()
	options.Cache = managedConfigMaps(options.LeaderElectionNamespace)

	mgr, err := leader.NewManager(ctrl.GetConfigOrDie(), options) // This replaces ctrl.NewManager.
	if err != nil {
		return err
	}
	err = errors.Join(
		addReconciler(mgr),
		mgr.Add(heartbeat{period: *period}),
		mgr.AddHealthzCheck("ping", healthz.Ping),
		mgr.AddReadyzCheck("ping", healthz.Ping),
	)
	if err != nil {
		return err
	}
	ctx := ctrl.SetupSignalHandler()
	slog.Info("Starting the manager")
	return mgr.Start(ctx)
}
