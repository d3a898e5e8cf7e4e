package redlockctrl

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestManagerEndsWithTheCausesAndReasonsOfAnElection(t *testing.T) {
	for reason, want := range map[redlock.EndReason]error{
		redlock.EndGone: election.ErrLost, redlock.EndSteppedDown: election.ErrSteppedDown, redlock.EndUnhealthy: election.ErrUnhealthy,
	} {
		t.Run(string(reason), func(t *testing.T) {
			s := redistest.Start(t)
			var sick atomic.Bool
			c := Config{Durable: true, Redis: connect.Config{Addresses: []string{s.Addr()}}, FailureThreshold: 1, StopTimeout: time.Minute}
			c.Redis.Manager.OperationTimeout = redistest.OperationTimeout
			c.HealthCheck = func(context.Context) error {
				if sick.Load() {
					return errors.New("no database")
				}
				return nil
			}
			o := options()
			o.LeaderElectionReleaseOnCancel, o.RetryPeriod = true, ptr.To(100*time.Millisecond)
			mgr, err := c.NewManager(answering(t, http.StatusOK), o)
			if err != nil {
				t.Fatal(err)
			}
			cause := make(chan error, 1)
			err = mgr.Add(manager.RunnableFunc(func(ctx context.Context) (err error) {
				switch reason {
				case redlock.EndGone:
					err = s.Client().Del(ctx, "{ns/id}:lease").Err()
				case redlock.EndSteppedDown:
					err = election.RequestStepDown(ctx, mgr.Redis.Manager, "ns", "id")
				default:
					sick.Store(true)
				}
				<-ctx.Done()
				cause <- context.Cause(ctx)
				return err
			}))
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
			defer cancel()
			if err := mgr.Start(ctx); !errors.Is(err, want) || errors.Is(err, election.ErrSteppedDown) == (want == election.ErrLost) {
				t.Errorf("Start returns %v, want %v", err, want)
			}
			if got := <-cause; want == election.ErrLost && !errors.Is(got, want) {
				t.Errorf("the context of the work has ended with %v", got)
			}
			m, err := redlock.NewSingle(s.Client(), c.Redis.Manager)
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			if terms, err := election.History(ctx, m, "ns", "id"); err != nil || len(terms) != 1 || terms[0].Reason != reason {
				t.Errorf("the history is %+v, %v", terms, err)
			}
		})
	}
}
