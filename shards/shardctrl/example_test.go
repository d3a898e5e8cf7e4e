package shardctrl_test

import (
	"context"
	"log"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/shards"
	"github.com/ndyakov/go-redlock/shards/shardctrl"
)

// A controller whose ConfigMaps are distributed over all replicas.
func Example() {
	var leases *redlock.Manager
	cluster := ctrl.GetConfigOrDie()
	api := apiwait.Enable(cluster)
	mgr, err := ctrl.NewManager(cluster, ctrl.Options{}) // The manager has no election of its own.
	if err != nil {
		log.Fatal(err)
	}
	sharding, err := shardctrl.New(shards.Config{Manager: leases, Namespace: "shop", Name: "orders", Shards: 64, HealthCheck: api.Check})
	if err != nil {
		log.Fatal(err)
	}
	if err := mgr.Add(sharding); err != nil {
		log.Fatal(err)
	}
	reconciler := reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		epoch, _ := election.EpochFrom(ctx) // send it with every write
		log.Printf("reconciling %s under epoch %d", request, epoch)
		return reconcile.Result{}, nil
	})
	err = ctrl.NewControllerManagedBy(mgr).
		For(&corev1.ConfigMap{}, builder.WithPredicates(sharding.Predicate())).
		WatchesRawSource(sharding.Source(mgr.GetCache(), &corev1.ConfigMapList{})).
		Complete(sharding.Reconciler(reconciler))
	if err != nil {
		log.Fatal(err)
	}
}
