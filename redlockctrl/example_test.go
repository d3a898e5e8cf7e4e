package redlockctrl_test

import (
	"context"
	"flag"
	"log"
	"log/slog"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

// This is the main function of an operator. With --leader-elect-redis=redis:6379 its election uses that Redis beside its
// Kubernetes Lease. Without the flag it uses the Lease alone.
func Example() {
	leader := redlockctrl.Config{OrLease: true}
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
		// Send the epoch with every write, so that your database can refuse a former leader. A Lease alone gives none.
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

// This reconciler's writes carry the epoch of its term. They are refused once a later leader has written the object.
func ExampleManager_FencedClient() {
	leader := redlockctrl.Config{OrLease: true} // without flags, REDLOCK_REDIS gives the address
	mgr, err := leader.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		LeaderElection: true, LeaderElectionID: "my-operator", LeaderElectionReleaseOnCancel: true,
	})
	if err != nil {
		log.Fatal(err)
	}
	api, err := mgr.FencedClient(fenced.Fence{HideStamps: true}) // was: mgr.GetClient()
	if err != nil {
		log.Fatal(err)
	}

	reconciler := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		var configMap corev1.ConfigMap
		if err := api.Get(ctx, req.NamespacedName, &configMap); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
		metav1.SetMetaDataLabel(&configMap.ObjectMeta, "example.com/seen", "true")
		return ctrl.Result{}, api.Update(ctx, &configMap) // the client takes the epoch from ctx
	})
	if err := ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(reconciler); err != nil {
		log.Fatal(err)
	}
	if err := mgr.Start(ctrl.SetupSignalHandler()); err != nil {
		log.Fatal(err)
	}
}
