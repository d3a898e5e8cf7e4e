package election_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// reconciled is what a controller has reconciled, and under which epoch.
type reconciled struct {
	mu    sync.Mutex
	names map[string]uint64
}

func (r *reconciled) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	epoch, _ := election.EpochFrom(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names[req.Name] = epoch
	return reconcile.Result{}, nil
}

func (r *reconciled) epochOf(name string) (epoch uint64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	epoch, ok = r.names[name]
	return epoch, ok
}

func request(name string) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Name: name}}
}

// With EnableWarmup the sources start while somebody else leads. The controller reconciles what they have queued as soon as it
// leads, and nothing after the loss.
func TestWarmControllerReconcilesInItsTermOnly(t *testing.T) {
	p := newProcess(t, redistest.Start(t).Addr())
	key := "{ns/warm}:lease"
	other := p.m.NewLock(key, redlock.WithQuorumFencing("{ns/warm}:epoch"))
	if err := other.TryLock(t.Context()); err != nil {
		t.Fatal(err)
	}
	done := &reconciled{names: make(map[string]uint64)}
	warm, skip := true, true
	c, err := controller.NewUnmanaged("warm", controller.Options{Reconciler: done, EnableWarmup: &warm, SkipNameValidation: &skip, Logger: logr.Discard()})
	if err != nil {
		t.Fatal(err)
	}
	queues := make(chan workqueue.TypedRateLimitingInterface[reconcile.Request], 1)
	if err := c.Watch(source.Func(func(_ context.Context, q workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		q.Add(request("early"))
		queues <- q
		return nil
	})); err != nil {
		t.Fatal(err)
	}
	r, err := election.Runnable(election.Config{Manager: p.m, Namespace: "ns", Name: "warm", RetryPeriod: 100 * time.Millisecond}, c)
	if err != nil {
		t.Fatal(err)
	}
	mgr, err := ctrl.NewManager(&rest.Config{Host: "http://127.0.0.1:1"}, ctrl.Options{
		Logger: logr.Discard(), Metrics: metricsserver.Options{BindAddress: "0"}, HealthProbeBindAddress: "0",
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return meta.NewDefaultRESTMapper(nil), nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := mgr.Add(r); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	defer stop()

	queue := <-queues
	if _, ok := done.epochOf("early"); ok || r.IsLeader() {
		t.Error("the controller works while somebody else leads")
	}
	if err := other.Unlock(t.Context()); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "it reconciles what it has found before", func() bool { _, ok := done.epochOf("early"); return ok })
	if epoch, _ := done.epochOf("early"); epoch != 2 {
		t.Errorf("it reconciled under epoch %d, want 2", epoch)
	}
	if err := p.rdb.Del(t.Context(), key).Err(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, election.ErrLost) {
		t.Errorf("the manager ended with %v", err)
	}
	wait.For(t, "the queue shuts down", queue.ShuttingDown) // After a loss, Start does not wait for the controller.
	queue.Add(request("late"))
	if _, ok := done.epochOf("late"); ok || queue.Len() > 0 {
		t.Error("the controller continues after the loss")
	}
}

// This is the control of ExampleRestartable.
func TestRestartableNamesTheOptionThatASecondControllerLacks(t *testing.T) {
	manager, end := newManager()
	defer end()
	name := rand.Text() // controller-runtime remembers the names of earlier runs of this test.
	cfg := election.Config{Manager: manager, Name: "orders", RetryPeriod: 10 * time.Millisecond}
	elected := must.Get(election.Restartable(cfg, func() (controller.Controller, error) {
		return controller.NewUnmanaged(name, controller.Options{Reconciler: new(reconciled)})
	}))
	ended := make(chan error, 1)
	go func() { ended <- elected.Start(t.Context()) }()
	wait.For(t, "the first term begins", elected.IsLeader)
	must.Succeed(t, elected.StepDown(t.Context()))
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "SkipNameValidation") {
		t.Errorf("Start returned %v", err)
	}
}
