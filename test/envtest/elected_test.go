//go:build envtest

package envtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// reconciliations are the ConfigMaps that were reconciled, by replica and epoch.
type reconciliations struct {
	mu    sync.Mutex
	names map[string]map[string]bool
}

func (r *reconciliations) add(replica string, epoch uint64, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := fmt.Sprintf("%s under %d", replica, epoch)
	if r.names[key] == nil {
		r.names[key] = make(map[string]bool)
	}
	r.names[key][name] = true
}

func (r *reconciliations) count(key string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.names[key])
}

func (r *reconciliations) keys() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.names))
}

// startElected starts a manager whose only controller has its own election, and waits until it has observed a leader. It returns
// the manager's cache, which starts no informers for readers.
func startElected(t *testing.T, redisAddr, namespace, id string, warmup bool, done *reconciliations) cache.Cache {
	t.Helper()
	mgr, err := ctrl.NewManager(apiServer.Config, ctrl.Options{
		Metrics: metricsserver.Options{BindAddress: "0"},
		Cache: cache.Options{
			DefaultFieldSelector:        fields.OneTermEqualSelector("metadata.namespace", namespace),
			ReaderFailOnMissingInformer: true,
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t}
	skip := true
	elected, err := election.Restartable(election.Config{
		Manager: w.managerOf([]string{redisAddr}), Namespace: namespace, Name: electionName, Identity: id,
	}, func() (controller.Controller, error) {
		c, err := controller.NewUnmanaged("elected", controller.Options{
			EnableWarmup: &warmup, SkipNameValidation: &skip,
			Reconciler: reconcile.Func(func(ctx context.Context, r reconcile.Request) (reconcile.Result, error) {
				epoch, _ := election.EpochFrom(ctx)
				done.add(id, epoch, r.Name)
				return reconcile.Result{}, nil
			}),
		})
		if err != nil {
			return nil, err
		}
		return c, c.Watch(source.Kind(mgr.GetCache(), &corev1.ConfigMap{}, &handler.TypedEnqueueRequestForObject[*corev1.ConfigMap]{}))
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := mgr.Add(elected); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the manager of %s ended with %v", id, err)
		}
	})
	wait.For(t, id+" has observed a leader", func() bool { leader, _ := elected.Leader(); return leader != "" })
	return mgr.GetCache()
}

// With EnableWarmup a follower has the objects in its cache before it leads, otherwise not.
func TestElectedControllerIsWarmBeforeItLeads(t *testing.T) {
	for _, warmup := range []bool{true, false} {
		t.Run(fmt.Sprint(warmup), func(t *testing.T) {
			t.Parallel()
			const objects = 20
			api, namespace := newNamespace(t)
			addr := redistest.Start(t).Addr()
			for i := range objects {
				cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: fmt.Sprintf("object-%d", i)}}
				if err := api.Create(t.Context(), cm); err != nil {
					t.Fatal(err)
				}
			}
			done := &reconciliations{names: make(map[string]map[string]bool)}
			startElected(t, addr, namespace, "a", warmup, done)
			wait.For(t, "a reconciles all", func() bool { return done.count("a under 1") == objects })
			follower := startElected(t, addr, namespace, "b", warmup, done)

			cached := func() (n int, err error) {
				var list corev1.ConfigMapList
				err = follower.List(t.Context(), &list)
				return len(list.Items), err
			}
			if warmup {
				wait.For(t, "the follower has all objects in its cache", func() bool { n, _ := cached(); return n == objects })
			} else {
				var notCached *cache.ErrResourceNotCached
				if n, err := cached(); !errors.As(err, &notCached) {
					t.Errorf("without EnableWarmup the follower has %d objects in its cache, %v", n, err)
				}
			}
			if err := election.RequestStepDown(t.Context(), (&world{t: t}).managerOf([]string{addr}), namespace, electionName); err != nil {
				t.Fatal(err)
			}
			wait.For(t, "b reconciles all", func() bool { return done.count("b under 2") == objects })
			if got := done.keys(); !slices.Equal(got, []string{"a under 1", "b under 2"}) {
				t.Errorf("there were reconciliations by %q", got)
			}
		})
	}
}
