package redlockctrl_test

import (
	"context"
	"flag"
	"log"
	"log/slog"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

// This is the main function of an operator. With --leader-elect-redis=redis:6379 it is elected in that Redis. Without the flag it
// uses its Kubernetes Lease.
func Example() {
	var leader redlockctrl.Config
	leader.BindFlags(flag.CommandLine)
	flag.Parse()
	ctrl.SetLogger(logr.FromSlogHandler(slog.Default().Handler()))

	mgr, err := leader.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{ // was: ctrl.NewManager
		LeaderElection:                true,
		LeaderElectionID:              "my-operator",
		LeaderElectionNamespace:       "default", // in a Pod, the default is its namespace
		LeaderElectionReleaseOnCancel: true,
	})
	if err != nil {
		log.Fatal(err)
	}

	reconciler := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		// Send the epoch with every write, so that your database can refuse a former leader. A Lease gives none.
		if epoch, ok := election.EpochFrom(ctx); ok {
			ctrl.LoggerFrom(ctx).Info("Reconciling", "epoch", epoch)
		}
		return ctrl.Result{}, nil
	})
	if err := ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(reconciler); err != nil {
		log.Fatal(err)
	}

	// Start returns an error when the lease is lost. The process must end then, because another replica may lead.
	if err := mgr.Start(ctrl.SetupSignalHandler()); err != nil {
		log.Fatal(err)
	}
}
