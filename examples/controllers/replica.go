package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/examples/internal/demokit"
)

const namespace = "shop" // of the elections

// replica is one manager with two controllers. In a cluster it is the process of one Pod.
type replica struct {
	elections []*election.ElectedRunnable
	stop      func() error // stops the manager, which hands over, and returns what its Start returned
}

// startReplica starts a manager that has no leader election of its own: each controller has one.
func startReplica(name, addr string, report func(leader)) (*replica, error) {
	leases, err := connect.To(addr)
	if err != nil {
		return nil, err
	}
	// In a cluster: ctrl.NewManager(ctrl.GetConfigOrDie(), ...).
	mgr, err := demokit.NewManager(ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		return nil, err
	}
	r := new(replica)
	for _, kind := range []string{"orders", "invoices"} {
		elected, err := election.Restartable(election.Config{
			Manager:   leases.Manager,
			Namespace: namespace,
			Name:      kind,
			Identity:  name,

			// A leader learns of a request to step down from its next renewal. The default is 2s.
			RetryPeriod: time.Second,
		}, func() (controller.Controller, error) {
			return newController(kind, mgr.GetLogger(), reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
				epoch, _ := election.EpochFrom(ctx) // send it with every write
				report(leader{kind, name, epoch})
				return reconcile.Result{RequeueAfter: 20 * time.Millisecond}, nil
			}))
		})
		if err != nil {
			return nil, err
		}
		if err := mgr.Add(elected); err != nil {
			return nil, err
		}
		r.elections = append(r.elections, elected)
	}

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	r.stop = sync.OnceValue(func() error {
		cancel()
		defer leases.Close()
		return <-ended
	})
	return r, nil
}

// waitForLeaders waits until the replica knows who leads each of the controllers.
func (r *replica) waitForLeaders(ctx context.Context) error {
	for _, e := range r.elections {
		for leader := ""; leader == ""; leader, _ = e.Leader() {
			select {
			case <-time.After(5 * time.Millisecond):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// newController makes a controller for one term. With EnableWarmup its sources start while another replica leads, so that it
// has a full queue, and in a cluster full caches, when its turn comes.
func newController(name string, log logr.Logger, r reconcile.Reconciler) (controller.Controller, error) {
	yes := true
	c, err := controller.NewUnmanaged(name, controller.Options{
		Reconciler:         r,
		Logger:             log,
		EnableWarmup:       &yes,
		SkipNameValidation: &yes, // there is one for every term
	})
	if err != nil {
		return nil, err
	}
	// In a cluster: source.Kind(mgr.GetCache(), &examplev1.Order{}, &handler.TypedEnqueueRequestForObject[*examplev1.Order]{})
	return c, c.Watch(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		for i := range 3 {
			q.Add(reconcile.Request{NamespacedName: types.NamespacedName{Name: fmt.Sprintf("%s-%d", name, i+1)}})
		}
		return nil
	}))
}
