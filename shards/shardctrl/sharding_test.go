package shardctrl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
	"github.com/ndyakov/go-redlock/shards"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m, leftover.OfControllers()...) }

const (
	objects     = 50
	retryPeriod = 2 * time.Second
)

func object(i int) types.NamespacedName {
	return types.NamespacedName{Namespace: "default", Name: fmt.Sprint("object-", i)}
}

// replica runs a Sharding until the test ends.
func replica(t *testing.T, server *miniredis.Miniredis, identity string) *Sharding {
	t.Helper()
	m, err := redlock.NewSingle(bubble.NewLink(server).Client(t))
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(shards.Config{Manager: m, Name: "name", Shards: 8, Identity: identity})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Start(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		_ = m.Close()
	})
	return s
}

func TestEveryObjectIsReconciledByOneReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		replicas := []*Sharding{replica(t, server, "a"), replica(t, server, "b")}
		time.Sleep(2 * retryPeriod)
		reconciled := make([]int, len(replicas))
		ctx := election.WithEpoch(t.Context(), 7) // of the manager's own election
		for i := range objects {
			by, name := 0, object(i)
			for r, s := range replicas {
				before := by
				result, err := s.Reconciler(reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
					if epoch, _ := election.EpochFrom(ctx); epoch != 1 || request.NamespacedName != name || ctx.Err() != nil {
						t.Errorf("the reconciler got %v and a context with epoch %d, or one that has ended: %v", request, epoch, ctx.Err())
					}
					by++
					reconciled[r]++
					return reconcile.Result{RequeueAfter: time.Minute}, errors.New("for the controller")
				})).Reconcile(ctx, reconcile.Request{NamespacedName: name})
				if ran := by > before; ran != (err != nil) || ran != (result.RequeueAfter > 0) {
					t.Errorf("ran: %v, and the result is %v, %v", ran, result, err)
				}
				o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: name.Namespace, Name: name.Name}}
				if passes := s.Predicate().Create(event.CreateEvent{Object: client.Object(o)}); passes != (by > before) {
					t.Errorf("the predicate lets the event through: %v, and the object is reconciled: %v", passes, by > before)
				}
			}
			if by != 1 {
				t.Errorf("%v was reconciled by %d replicas", name, by)
			}
		}
		if reconciled[0] == 0 || reconciled[1] == 0 {
			t.Errorf("the replicas reconciled %v objects", reconciled)
		}
	})
}

func TestShardIsHandedOverWhenItsReconciliationsHaveReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := replica(t, server, "a")
		time.Sleep(retryPeriod)
		returned := make(chan time.Time, objects)
		for i := range objects {
			go func() {
				result, err := a.Reconciler(reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
					<-ctx.Done()
					if !errors.Is(context.Cause(ctx), shards.ErrReassigned) && !errors.Is(context.Cause(ctx), context.Canceled) {
						t.Errorf("the cause is %v", context.Cause(ctx))
					}
					time.Sleep(10 * time.Second)
					returned <- time.Now()
					return reconcile.Result{RequeueAfter: 1}, ctx.Err()
				})).Reconcile(context.Background(), reconcile.Request{NamespacedName: object(i)})
				if err != nil || result != (reconcile.Result{}) {
					t.Errorf("a reconciliation that had to stop says %v, %v", result, err)
				}
			}()
		}
		synctest.Wait() // a announces at this very moment, and would hand over shards whose work has not begun.
		b := replica(t, server, "b")
		time.Sleep(5 * time.Second)
		if owned := b.Assignment().Owned; len(owned) > 0 {
			t.Errorf("b leads %v, and a has not ended its work", owned)
		}
		time.Sleep(10 * time.Second)
		if owned := b.Assignment().Owned; len(owned) != 4 || len(returned) == 0 {
			t.Errorf("b leads %v, after %d reconciliations have returned", owned, len(returned))
		}
	})
}

// The controllers of other replicas do not run, so these must not lead shards.
func TestLeaderOfTheManagerLeadsAllShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		start := func(identity string) (s *Sharding, stop func()) {
			m, err := redlock.NewSingle(bubble.NewLink(server).Client(t))
			if err != nil {
				t.Fatal(err)
			}
			lock, err := resourcelock.New(resourcelock.Config{Manager: m, Name: "manager", Identity: identity})
			if err != nil {
				t.Fatal(err)
			}
			mgr, err := ctrl.NewManager(&rest.Config{Host: "http://127.0.0.1:1"}, ctrl.Options{
				Logger:                              logr.Discard(),
				LeaderElection:                      true,
				LeaderElectionReleaseOnCancel:       true,
				LeaderElectionResourceLockInterface: lock,
				MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) {
					return meta.NewDefaultRESTMapper(nil), nil
				},
				Metrics: metricsserver.Options{BindAddress: "0"},
			})
			if err != nil {
				t.Fatal(err)
			}
			if s, err = New(shards.Config{Manager: m, Name: "name", Shards: 8, Identity: identity}); err != nil {
				t.Fatal(err)
			}
			if err := mgr.Add(s); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(context.Background())
			done := make(chan error, 1)
			go func() { done <- mgr.Start(ctx) }()
			stop = sync.OnceFunc(func() {
				cancel()
				if err := <-done; err != nil {
					t.Error(err)
				}
				_ = m.Close()
			})
			t.Cleanup(stop)
			return s, stop
		}
		a, stop := start("a")
		time.Sleep(retryPeriod)
		b, _ := start("b")
		time.Sleep(5 * retryPeriod)
		if x, y := a.Assignment().Owned, b.Assignment().Owned; len(x) != 8 || len(y) != 0 {
			t.Errorf("the leader of the manager leads the shards %v, and the other replica %v", x, y)
		}
		stop()
		time.Sleep(5 * retryPeriod)
		if owned := b.Assignment().Owned; len(owned) != 8 {
			t.Errorf("the next leader of the manager leads the shards %v", owned)
		}
	})
}

func TestWorkOfItsOwnIsRefused(t *testing.T) {
	if _, err := New(shards.Config{Work: func(context.Context, int) error { return nil }}); err == nil || !strings.Contains(err.Error(), "Config.Work is set") {
		t.Errorf("the error is %v", err)
	}
	if _, err := New(shards.Config{Name: "name"}); err == nil || !strings.Contains(err.Error(), "Config.Shards is 0") {
		t.Errorf("the error is %v", err)
	}
}
