//go:build envtest

package envtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/shards"
	"github.com/ndyakov/go-redlock/shards/shardctrl"
)

const shardedObjects = 40

// ledger records who reconciled which object, and reports violations.
type ledger struct {
	replicas []*shardctrl.Sharding // in the order in which they came

	mu      sync.Mutex
	current map[string]string            // object -> the replica that is at it
	byEpoch map[string]map[uint64]string // object -> epoch of its shard -> replica
	latest  map[string]string            // object -> the replica that was the last
	faults  []string
}

func (l *ledger) begin(replica, object string, epoch uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if other := l.current[object]; other != "" {
		l.faults = append(l.faults, fmt.Sprintf("%s and %s reconcile %s at once", replica, other, object))
	}
	if l.byEpoch[object] == nil {
		l.byEpoch[object] = make(map[uint64]string)
	}
	if other := l.byEpoch[object][epoch]; other != "" && other != replica {
		l.faults = append(l.faults, fmt.Sprintf("%s and %s reconcile %s under epoch %d", replica, other, object, epoch))
	}
	l.current[object], l.byEpoch[object][epoch], l.latest[object] = replica, replica, replica
}

func (l *ledger) end(object string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.current, object)
}

// reconciled returns the numbers of objects that each replica has reconciled since the last call.
func (l *ledger) reconciled() (total int, by map[string]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	by = make(map[string]int)
	for _, replica := range l.latest {
		by[replica]++
	}
	return len(l.latest), by
}

func newLedger() *ledger {
	return &ledger{current: make(map[string]string), byEpoch: make(map[string]map[uint64]string), latest: make(map[string]string)}
}

func (l *ledger) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.latest)
}

// shardedReplica starts a manager that reconciles the ConfigMaps of its shards, as in the documentation of shardctrl.
func (w *world) shardedReplica(l *ledger, name string, wrap ...transport.WrapperFunc) (stop func()) {
	w.t.Helper()
	cfg := rest.CopyConfig(apiServer.Config)
	cfg.Wrap(transport.Wrappers(wrap...))
	mgr, err := ctrl.NewManager(cfg, ctrl.Options{
		Metrics:    server.Options{BindAddress: "0"},
		Cache:      cache.Options{DefaultNamespaces: map[string]cache.Config{w.namespace: {}}},
		Controller: config.Controller{SkipNameValidation: ptr.To(true)}, // all replicas are in this process
	})
	if err != nil {
		w.t.Fatal(err)
	}
	sharding, err := shardctrl.New(shards.Config{
		Manager: w.manager(), Namespace: w.namespace, Name: "objects", Shards: 12, Identity: name, QuorumFencing: true,
		LeaseDuration: w.durations.Lease, RenewDeadline: w.durations.Renew, RetryPeriod: w.durations.Retry,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	if err := mgr.Add(sharding); err != nil {
		w.t.Fatal(err)
	}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&corev1.ConfigMap{}, builder.WithPredicates(sharding.Predicate())).
		Owns(&corev1.Secret{}).
		WatchesRawSource(sharding.Source(mgr.GetCache(), &corev1.ConfigMapList{})).
		Complete(sharding.Reconciler(reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
			epoch, _ := election.EpochFrom(ctx)
			l.begin(name, request.Name, epoch)
			defer l.end(request.Name)
			time.Sleep(time.Millisecond)
			return reconcile.Result{}, nil
		})))
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- mgr.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			w.t.Errorf("%s: %v", name, err)
		}
	})
	w.t.Cleanup(stop)
	l.replicas = append(l.replicas, sharding)
	return stop
}

func TestEachReplicaReconcilesTheObjectsOfItsShards(t *testing.T) {
	inBoth(t, short, func(t *testing.T, w *world) {
		l := newLedger()
		for i := range shardedObjects {
			if err := w.api.Create(t.Context(), w.object(i)); err != nil {
				t.Fatal(err)
			}
		}
		wantAll := func(what string, by ...string) {
			t.Helper()
			wait.For(t, what, func() bool {
				total, replicas := l.reconciled()
				return total == shardedObjects && slices.Equal(slices.Sorted(maps.Keys(replicas)), by)
			})
		}

		// All objects are reconciled, by all replicas.
		stop := w.shardedReplica(l, "a")
		w.shardedReplica(l, "b")
		w.shardedReplica(l, "c")
		wantAll("a, b and c reconcile all objects", "a", "b", "c")

		// Events reach the replica that leads the object's shard.
		wait.For(t, "the shards are spread evenly", func() bool {
			return !slices.ContainsFunc(l.replicas, func(r *shardctrl.Sharding) bool { return len(r.Assignment().Owned) != 12/3 })
		})
		want := make(map[string]int)
		for i := range shardedObjects {
			shard := shards.For(client.ObjectKeyFromObject(w.object(i)).String(), 12)
			for r, replica := range l.replicas {
				if slices.Contains(replica.Assignment().Owned, shard) {
					want[string("abc"[r])]++
				}
			}
		}
		l.forget()
		for i := range shardedObjects {
			o := w.object(i)
			patch := client.RawPatch("application/merge-patch+json", []byte(`{"data":{"changed":"yes"}}`))
			if err := w.api.Patch(t.Context(), o, patch); err != nil {
				t.Fatal(err)
			}
		}
		wantAll("changed objects are reconciled", "a", "b", "c")
		if _, got := l.reconciled(); !maps.Equal(got, want) {
			t.Errorf("the replicas reconciled %v changed objects, want %v", got, want)
		}

		// When a replica joins or leaves, the new leaders of its shards reconcile all their objects without an event.
		stop()
		wantAll("b and c reconcile the objects of a", "b", "c")
		w.shardedReplica(l, "d")
		wantAll("d reconciles the objects of its shards", "b", "c", "d")
		if len(l.faults) > 0 {
			t.Errorf("%q", l.faults)
		}
	})
}

// roundTripper is a function as an http.RoundTripper.
type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestNewReplicaLeadsNoShardBeforeItsCacheIsFilled(t *testing.T) {
	inBoth(t, short, func(t *testing.T, w *world) {
		l := newLedger()
		w.shardedReplica(l, "a")
		owned := func(i, n int) func() bool {
			return func() bool { return len(l.replicas[i].Assignment().Owned) == n }
		}
		wait.For(t, "a leads all shards", owned(0, 12))

		asked, answer := make(chan struct{}), make(chan struct{})
		ask := sync.OnceFunc(func() { close(asked) })
		w.shardedReplica(l, "b", func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				if strings.HasSuffix(r.URL.Path, "/secrets") { // which the controller only owns
					ask()
					select {
					case <-answer:
					case <-r.Context().Done():
					}
				}
				return next.RoundTrip(r)
			})
		})
		<-asked
		time.Sleep(3 * w.durations.Retry)
		if !owned(0, 12)() || !owned(1, 0)() {
			t.Errorf("a leads %v, and b, which cannot read its objects, leads %v", l.replicas[0].Assignment().Owned, l.replicas[1].Assignment().Owned)
		}
		close(answer)
		wait.For(t, "b leads half of the shards", owned(1, 6))
	})
}

// Otherwise changes of objects would wait until all objects of the new shards are reconciled.
func TestObjectsOfNewShardsPassThePredicatesAndHaveALowPriority(t *testing.T) {
	w := newWorld(t, 1, short)
	if err := errors.Join(w.api.Create(t.Context(), w.object(0)), w.api.Create(t.Context(), w.object(1))); err != nil {
		t.Fatal(err)
	}
	sharding, err := shardctrl.New(shards.Config{Manager: w.manager(), Namespace: w.namespace, Name: "objects", Shards: 1})
	if err != nil {
		t.Fatal(err)
	}
	queue := priorityqueue.New[reconcile.Request]("priority")
	defer queue.ShutDown()
	notFirst := shardctrl.WithPredicates(predicate.NewPredicateFuncs(func(o client.Object) bool { return o.GetName() != w.object(0).Name }))
	if err := sharding.Source(w.api, &corev1.ConfigMapList{}, notFirst, client.InNamespace(w.namespace)).Start(t.Context(), queue); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- sharding.Start(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	if request, priority, _ := queue.GetWithPriority(); request.Name != w.object(1).Name || priority != handler.LowPriority {
		t.Errorf("%v has priority %d", request, priority)
	}
}
