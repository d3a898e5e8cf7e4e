package redlockctrl

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// These tests assert the durations of faults whose outcome test/envtest checks on real servers.

func (p *jobPod) leads() bool { return p.Lock.Epoch() != 0 }

func TestFirstReplicaOnRedisLeadsWithoutTheAPIServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newJobWorld(t, time.Hour).start(Config{Durable: true}, func(p *jobPod) { p.fault.Store(apiRefuses) })
		wait.Within(t, 5*time.Second, "it leads", p.leads)
	})
}

func TestStartReturnsAQuarterSecondAfterALossWhileWorkRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newJobWorld(t, time.Hour)
		p := w.start(Config{Durable: true})
		must.Succeed(t, p.Add(manager.RunnableFunc(func(context.Context) error {
			<-t.Context().Done()
			return nil
		})))
		w.redis.Del("{ns/id}:lease")
		wait.Within(t, 2*time.Second, "the next renewal finds the loss", func() bool { return !p.leads() })
		lost := time.Now()
		p.running.Wait()
		if took := time.Since(lost); took > time.Second/4 || !errors.Is(p.result, election.ErrLost) {
			t.Errorf("Start returns %v after %v", p.result, took)
		}
	})
}

// drainErrors ends the goroutines that controller-runtime leaks after its RenewDeadline, which a
// bubble does not allow. They send their errors to a channel that nobody reads any more.
func (p *jobPod) drainErrors() {
	field := reflect.ValueOf(p.Manager.Manager).Elem().FieldByName("errChan")
	errs := *(*chan error)(field.Addr().UnsafePointer())
	for {
		select {
		case <-errs:
		case <-time.After(time.Minute):
			return
		}
	}
}

func TestErrorAtTheRenewDeadlineMatchesErrLostAndKeepsItsText(t *testing.T) {
	for name, afterTheEnd := range map[string]func(context.Context) error{
		"the work returns nil":      func(context.Context) error { return nil },
		"the work returns an error": context.Context.Err,
		"the work is slow":          func(context.Context) error { time.Sleep(time.Second); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			for range 5 { // The elector and the Runnables race to report the end.
				synctest.Test(t, func(t *testing.T) {
					p := newJobWorld(t, time.Hour).start(Config{Durable: true})
					must.Succeed(t, p.Add(manager.RunnableFunc(func(ctx context.Context) error {
						<-ctx.Done()
						return afterTheEnd(ctx)
					})))
					p.link.Cut()
					p.running.Wait()
					hasText := strings.HasPrefix(p.result.Error(), "leader election lost: ")
					if !errors.Is(p.result, election.ErrLost) || !hasText {
						t.Errorf("Start returns %q", p.result)
					}
					p.drainErrors()
				})
			}
		})
	}
}

func TestFailureOfARunnableIsNoLossEvenAfterAFailedRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newJobWorld(t, time.Hour).start(Config{Durable: true})
		p.link.Cut()
		time.Sleep(5 * time.Second)
		failure := errors.New("no database")
		must.Succeed(t, p.Add(manager.RunnableFunc(func(context.Context) error { return failure })))
		if p.running.Wait(); !errors.Is(p.result, failure) || errors.Is(p.result, election.ErrLost) {
			t.Errorf("Start returns %q", p.result)
		}
	})
}

func TestStepDownReleasesTheLeaseOnlyAfterTheWaitForEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newJobWorld(t, time.Hour)
		leader := w.start(Config{Durable: true}, func(p *jobPod) { p.fault.Store(apiHangsForEvents) })
		next := w.start(Config{Durable: true, Priority: 1})
		if !leader.leads() {
			t.Fatal("the leader has stepped down too early for this test")
		}
		returned := make(chan time.Time, 1)
		go func() {
			leader.running.Wait()
			returned <- time.Now()
		}()
		receive(t, next.Elected())
		elected := time.Now()
		if overlap := receive(t, returned).Sub(elected); overlap > 0 {
			t.Errorf("the next leader begins %v before Start returns", overlap)
		}
		if errors.Unwrap(leader.result) != election.ErrSteppedDown {
			t.Errorf("Start returns %v", leader.result)
		}
	})
}
