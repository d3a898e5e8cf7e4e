package resourcelock_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/leaderelection"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func TestOnlyAHealthyElectorLeads(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		var passes atomic.Bool
		a := newCandidate(t, s.Manager(t), "a", func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
			cfg.HealthCheck = func(context.Context) error {
				if !passes.Load() {
					return errors.New("no database")
				}
				return nil
			}
		})
		ctx, cancel := a.lock.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		if time.Sleep(time.Minute); s.HasLease() {
			t.Fatal("it has acquired the lease while its check fails")
		}
		passes.Store(true)
		time.Sleep(4 * retryPeriod)
		theLeader(t, a)

		passes.Store(false)
		began := time.Now()
		<-a.done
		cause := context.Cause(ctx)
		if d := time.Since(began); d < 2*retryPeriod || d > 4*retryPeriod || !errors.Is(cause, election.ErrUnhealthy) || !strings.Contains(cause.Error(), "no database") {
			t.Errorf("it has stopped after %v with %v", d, cause)
		}
		cancel() // The work has stopped.
		terms, err := election.History(t.Context(), s.Manager(t), "ns", "name")
		if err != nil || len(terms) != 1 || terms[0].Reason != redlock.EndUnhealthy {
			t.Errorf("the history is %+v, %v", terms, err)
		}
	})
}

// In a MultiLock the elector would otherwise take the other lock.
func TestFreeLeaseIsAnErrorUntilTheHealthCheckRunsAndPasses(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		var passes atomic.Bool
		var calls atomic.Int32
		lock := newLockOf(t, resourcelock.Config{Manager: s.Manager(t), Name: "name", HealthCheck: func(context.Context) error {
			if calls.Add(1); !passes.Load() {
				return errors.New("no database")
			}
			return nil
		}})
		if _, _, err := lock.Get(t.Context()); err == nil || !strings.Contains(err.Error(), "Lock.Context or mgr.Add(lock)") {
			t.Errorf("before the check runs, Get returns %v", err)
		}

		ctx, cancel := lock.Context(t.Context())
		defer cancel()
		time.Sleep(2 * retryPeriod)
		if _, _, err := lock.Get(ctx); err == nil || !strings.Contains(err.Error(), "HealthCheck") || calls.Load() == 0 {
			t.Errorf("after %d failed checks, Get returns %v", calls.Load(), err)
		}

		passes.Store(true)
		time.Sleep(2 * retryPeriod)
		if _, _, err := lock.Get(ctx); !apierrors.IsNotFound(err) {
			t.Errorf("after the check has passed, Get returns %v; want NotFound, so that the elector creates the lease", err)
		}
	})
}

func TestManagerThatDoesNotStopFailsItsCheckAtTheStopTimeout(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		lock := newLockOf(t, resourcelock.Config{Manager: s.Manager(t), Namespace: "ns", Name: "name", StopTimeout: 10 * time.Second})
		mgr := newCtrlManager(t, lock, func(o *ctrl.Options) { o.BaseContext = lock.BaseContext })
		slow := manager.RunnableFunc(func(ctx context.Context) error { return drainingServer{}.Start(ctx) })
		if err := errors.Join(mgr.Add(lock), mgr.Add(slow)); err != nil {
			t.Fatal(err)
		}
		stop, _ := start(t, mgr)
		time.Sleep(time.Minute)
		stop()
		for i, fails := range []bool{false, true, false} { // after 9s, 18s, and when the work has returned after 25s
			if time.Sleep(9 * time.Second); (lock.Check(nil) != nil) != fails {
				t.Errorf("after %ds the check returns %v", 9*(i+1), lock.Check(nil))
			}
		}
	})
}
