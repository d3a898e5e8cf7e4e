package redlockctrl

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// replica is a manager without an API server.
type replica struct {
	*Manager
	t       *testing.T
	stopped chan error
}

func newReplica(t *testing.T, s *redistest.Server, c Config) replica {
	t.Helper()
	c.Durable, c.Redis = true, connect.Config{Addresses: []string{s.Addr()}, Manager: redlock.Config{OperationTimeout: redistest.OperationTimeout}}
	o := options()
	o.LeaseDuration, o.RetryPeriod = ptr.To(3*time.Second), ptr.To(100*time.Millisecond)
	mgr, err := c.NewManager(noCluster, o)
	if err != nil {
		t.Fatal(err)
	}
	return replica{mgr, t, make(chan error, 1)}
}

func (r replica) start() replica {
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.stopped <- r.Start(r.t.Context())
	}()
	r.t.Cleanup(func() { <-done })
	return r
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(wait.Timeout):
		t.Fatalf("nothing has come within %v", wait.Timeout)
	}
	return value
}

func (r replica) releasedEpoch() float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(r.collectors[:]...)
	families, _ := registry.Gather()
	for _, f := range families {
		if f.GetName() == "redlock_leader_election_released_epoch" {
			return f.Metric[0].Gauge.GetValue()
		}
	}
	return -1
}

func TestStartReturnsAfterALossAndKeepsTheLeaseFromOthersWhileWorkRuns(t *testing.T) {
	s := redistest.Start(t)
	a := newReplica(t, s, Config{})
	process, exit := context.WithCancel(t.Context())
	defer exit()
	if err := a.Add(manager.RunnableFunc(func(context.Context) error { <-process.Done(); return nil })); err != nil {
		t.Fatal(err)
	}
	receive(t, a.start().Elected())
	deleted := time.Now()
	s.Client().Del(t.Context(), "{ns/id}:lease")
	b := newReplica(t, s, Config{}).start()
	if err := receive(t, a.stopped); !errors.Is(err, election.ErrLost) {
		t.Errorf("Start returns %v", err)
	}
	exit() // as a program does. A manager that still stops when its elector gives up has a data race in controller-runtime
	receive(t, b.Elected())
	if after := time.Since(deleted); after < 2*time.Second {
		t.Errorf("the next leader begins after %v, before the TTL has ended", after)
	}
	time.Sleep(300 * time.Millisecond) // for its read of the history
	if epoch := b.releasedEpoch(); epoch != 0 {
		t.Errorf("the next leader reports epoch %v as released", epoch)
	}
}

func TestLeaderStepsDownForAHigherPriorityWhichReportsTheRelease(t *testing.T) {
	s := redistest.Start(t)
	a := newReplica(t, s, Config{}).start()
	receive(t, a.Elected())
	b := newReplica(t, s, Config{Priority: 1}).start()
	if err := receive(t, a.stopped); !errors.Is(err, election.ErrSteppedDown) {
		t.Errorf("Start returns %v", err)
	}
	wait.For(t, "the next leader reports the release", func() bool { return b.releasedEpoch() == 1 })
}

func TestSecondStartFailsAndLeavesTheFirstAlone(t *testing.T) {
	a := newReplica(t, redistest.Start(t), Config{}).start()
	receive(t, a.Elected())
	if err := a.Start(t.Context()); err == nil {
		t.Error("the second Start returns nil")
	}
	if err := a.Lock.Proclaim(t.Context(), "still here"); err != nil {
		t.Error(err)
	}
}

func TestReadinessWaitsForTheFenceFloorOnlyWithoutWebhooks(t *testing.T) {
	a := newReplica(t, redistest.Start(t), Config{FenceFloor: func(context.Context) (uint64, error) { return 0, errors.New("no answer") }})
	defer a.Redis.Close()
	if a.ready.probe(t.Context()) == nil || a.ready.check(nil) == nil {
		t.Error("it is ready without its FenceFloor")
	}
	a.GetWebhookServer()
	if err := a.ready.check(nil); err != nil {
		t.Errorf("with a webhook: %v", err)
	}
}
