package main

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/examples/internal/demokit"
	"github.com/ndyakov/go-redlock/shards"
	"github.com/ndyakov/go-redlock/shards/shardctrl"
)

const (
	numShards = 12

	// leaseDuration is how long the shards of a dead member wait for their next leader. The default is 15s.
	leaseDuration = 3 * time.Second
)

// runMember is one replica of a controller: a manager that reconciles the objects of its shards until ctx ends.
func runMember(ctx context.Context, name, redisAddr string, report func(reconciliation)) error {
	leases, err := connect.To(redisAddr)
	if err != nil {
		return err
	}
	defer leases.Close()
	// The demo has no API server. In a cluster, add HealthCheck: apiwait.Enable(cluster).Check.
	sharding, err := shardctrl.New(shards.Config{
		Manager:       leases.Manager,
		Namespace:     "shop",
		Name:          "orders",
		Shards:        numShards,
		Identity:      name,
		LeaseDuration: leaseDuration,
		RenewDeadline: 2 * time.Second,
		RetryPeriod:   500 * time.Millisecond,
		Logger:        ctrl.Log,
	})
	if err != nil {
		return err
	}
	// In a cluster: ctrl.NewManager(cluster, ...).
	mgr, err := demokit.NewManager(ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		return err
	}
	if err := mgr.Add(sharding); err != nil {
		return err
	}
	// In a cluster, instead of Named: For(&shopv1.Order{}, builder.WithPredicates(sharding.Predicate())); and mgr.GetCache()
	// instead of orders.
	err = ctrl.NewControllerManagedBy(mgr).
		Named("orders").
		WatchesRawSource(sharding.Source(orders{}, &corev1.ConfigMapList{})).
		Complete(sharding.Reconciler(reconciler(name, report)))
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}

// reconciler works on an object for a millisecond, five times a second.
func reconciler(member string, report func(reconciliation)) reconcile.Reconciler {
	return reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		epoch, _ := election.EpochFrom(ctx) // send it with every write
		began := time.Now()
		time.Sleep(time.Millisecond)
		report(reconciliation{
			Member: member,
			Object: request.Name,
			Shard:  shards.For(request.String(), numShards),
			Epoch:  epoch,
			Began:  began,
			Ended:  time.Now(),
		})
		return reconcile.Result{RequeueAfter: 200 * time.Millisecond}, nil
	})
}

// orders stands for the cache of a manager: it lists the objects of the demo.
type orders struct{ client.Reader }

func (orders) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	var items []runtime.Object
	for _, name := range objects() {
		o := new(corev1.ConfigMap)
		o.Namespace, o.Name = "shop", name
		items = append(items, o)
	}
	return meta.SetList(list, items)
}
