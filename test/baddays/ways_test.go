//go:build envtest

package baddays

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
	"github.com/ndyakov/go-redlock/shards"
	"github.com/ndyakov/go-redlock/shards/shardctrl"
)

const shardCount = 16

// newManager wires a way as the comment of its package shows.
func (o *operator) newManager(w way) (ctrl.Manager, error) {
	switch w {
	case inRedlockctrl:
		return o.wireRedlockctrl()
	case withOwnInformer:
		return o.wireOwnInformer()
	case inShardsOfAManager:
		return o.wireShardsOfAManager()
	}
	redis, err := connect.Open(o.leader.Redis) // The connection lasts as long as the process.
	if err != nil {
		return nil, err
	}
	switch w {
	case withResourcelock:
		return o.wireResourcelock(redis.Manager)
	case asRunnable:
		return o.wireRunnable(redis.Manager)
	default:
		return o.wireShards(redis.Manager)
	}
}

func (o *operator) wireRedlockctrl() (ctrl.Manager, error) {
	mgr, err := o.leader.NewManager(o.cluster, o.electedOptions())
	if err != nil {
		return nil, err
	}
	return mgr, o.addController(mgr)
}

func (o *operator) wireOwnInformer() (ctrl.Manager, error) {
	apiwait.Enable(o.cluster)
	mgr, err := o.leader.NewManager(o.cluster, o.electedOptions())
	if err != nil {
		return nil, err
	}
	c, err := o.newPlainController()
	if err != nil {
		return nil, err
	}
	return mgr, mgr.Add(withTerm(c.run))
}

func (o *operator) wireResourcelock(redis *redlock.Manager) (ctrl.Manager, error) {
	api, d := apiwait.Enable(o.cluster), o.durations()
	lock, err := resourcelock.New(resourcelock.Config{
		Manager: redis, Namespace: o.namespace, Name: electionName, FastHandover: true, CanWork: api.Check,
		LeaseDuration: d.Lease, RetryPeriod: d.Retry, Logger: ctrl.Log,
	})
	if err != nil {
		return nil, err
	}
	options := o.electedOptions()
	options.LeaderElectionResourceLockInterface, options.BaseContext = lock, lock.BaseContext
	mgr, err := ctrl.NewManager(o.cluster, options)
	if err != nil {
		return nil, err
	}
	return mgr, errors.Join(mgr.Add(lock), o.addController(mgr))
}

func (o *operator) wireRunnable(redis *redlock.Manager) (ctrl.Manager, error) {
	api, d := apiwait.Enable(o.cluster), o.durations()
	mgr, err := ctrl.NewManager(o.cluster, o.options())
	if err != nil {
		return nil, err
	}
	c, err := controller.NewUnmanaged("configmap", controller.Options{Reconciler: o.newReconciler(mgr), Logger: ctrl.Log})
	if err != nil {
		return nil, err
	}
	elected, err := election.Runnable(election.Config{
		Manager: redis, Namespace: o.namespace, Name: electionName, CanWork: api.Check,
		LeaseDuration: d.Lease, RenewDeadline: d.Renew, RetryPeriod: d.Retry, Logger: ctrl.Log,
	}, withTerm(c.Start))
	if err != nil {
		return nil, err
	}
	objects := source.Kind(mgr.GetCache(), &corev1.ConfigMap{},
		&handler.TypedEnqueueRequestForObject[*corev1.ConfigMap]{}, predicate.TypedLabelChangedPredicate[*corev1.ConfigMap]{})
	return mgr, errors.Join(c.Watch(objects), mgr.Add(elected))
}

func (o *operator) wireShards(redis *redlock.Manager) (ctrl.Manager, error) {
	api := apiwait.Enable(o.cluster)
	mgr, err := ctrl.NewManager(o.cluster, o.options())
	if err != nil {
		return nil, err
	}
	sharding, err := shardctrl.New(o.shardsConfig(redis, api.Check))
	if err != nil {
		return nil, err
	}
	return mgr, errors.Join(mgr.Add(sharding), o.addShardedController(mgr, sharding, controller.Options{}))
}

func (o *operator) wireShardsOfAManager() (ctrl.Manager, error) {
	mgr, err := o.leader.NewManager(o.cluster, o.electedOptions())
	if err != nil {
		return nil, err
	}
	sharding, err := shardctrl.New(o.shardsConfig(mgr.Redis.Manager, mgr.CheckAPIServer))
	if err != nil {
		return nil, err
	}
	unelected := controller.Options{NeedLeaderElection: ptr.To(false)}
	return mgr, errors.Join(mgr.Add(term(0, nil)), mgr.Add(sharding.Unelected()), o.addShardedController(mgr, sharding, unelected))
}

func (o *operator) shardsConfig(redis *redlock.Manager, check func(context.Context) error) shards.Config {
	d := o.durations()
	return shards.Config{
		Manager: redis, Namespace: o.namespace, Name: "configmaps", Shards: shardCount, HealthCheck: check,
		LeaseDuration: d.Lease, RenewDeadline: d.Renew, RetryPeriod: d.Retry, Logger: ctrl.Log,
		OnAssigned: func(shard int) { report(change{at: time.Now(), kind: assigned, object: strconv.Itoa(shard)}) },
		OnRevoked:  func(shard int) { report(change{at: time.Now(), kind: revoked, object: strconv.Itoa(shard)}) },
	}
}

func (o *operator) addShardedController(mgr ctrl.Manager, sharding *shardctrl.Sharding, options controller.Options) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&corev1.ConfigMap{}, builder.WithPredicates(sharding.Predicate(), predicate.LabelChangedPredicate{})).
		WatchesRawSource(sharding.Source(mgr.GetCache(), &corev1.ConfigMapList{})).
		WithOptions(options).Complete(sharding.Reconciler(o.newReconciler(mgr)))
}

// withTerm returns a Runnable that does work, and reports its term.
func withTerm(work manager.RunnableFunc) manager.RunnableFunc {
	return func(ctx context.Context) error {
		var reporting sync.WaitGroup
		defer reporting.Wait()
		working, stop := context.WithCancel(ctx)
		defer stop()
		reporting.Go(func() { _ = term(0, nil)(working) })
		return work(ctx)
	}
}
