package electiontest_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/electiontest"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestLeaderMeetsEachFaultInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { meetFaults(t, 0) })
}

func TestLeaderMeetsEachFaultInRealTime(t *testing.T) { meetFaults(t, 5*time.Second) }

func meetFaults(t *testing.T, lease time.Duration) {
	r := electiontest.New(t)
	epoch := uint64(0)
	for i, c := range []struct {
		fault func()
		want  error
	}{
		{func() { r.LoseLease("", "job") }, election.ErrLost},
		{func() { r.LetAnotherLead("", "job")() }, election.ErrSteppedDown},
		{r.Cut, election.ErrLost},
	} {
		began, ended := make(chan context.Context, 1), make(chan error)
		go func() {
			ended <- election.Lead(t.Context(), election.Config{Manager: r.Manager, Name: "job", Identity: "mine", LeaseDuration: lease},
				func(ctx context.Context) error { began <- ctx; <-ctx.Done(); return nil })
		}()
		work := <-began
		l := r.AwaitLeader("", "job")
		if l.Identity != "mine" || l.Epoch <= epoch {
			t.Errorf("%v leads after epoch %d", l, epoch)
		}
		epoch = l.Epoch
		c.fault()
		if err := <-ended; !errors.Is(err, c.want) {
			t.Errorf("fault %d: %v, want %v", i, err, c.want)
		}
		if cause := context.Cause(work); cause != c.want {
			t.Errorf("fault %d: the cause is %q, want exactly %q", i, cause, c.want)
		}
	}
}

func TestShortLeaseDurationNeedsNoOtherSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { meetFaults(t, 500*time.Millisecond) })
}

func TestRivalStaysUntilItResignsWhateverThePriority(t *testing.T) {
	for _, priority := range []int{0, 10, math.MaxInt32} {
		synctest.Test(t, func(t *testing.T) {
			r := electiontest.New(t)
			cfg := election.Config{Manager: r.Manager, Name: "job", Identity: "mine", Priority: priority}
			go func() {
				for t.Context().Err() == nil {
					_ = election.Lead(t.Context(), cfg, func(ctx context.Context) error { <-ctx.Done(); return nil })
				}
			}()
			r.AwaitLeader("", "job")

			for range 2 {
				resign := r.LetAnotherLead("", "job")
				rival := r.AwaitLeader("", "job")
				time.Sleep(2 * time.Minute)
				if l := r.AwaitLeader("", "job"); l.Identity != electiontest.Rival || l.Epoch != rival.Epoch {
					t.Errorf("priority %d: %+v leads after %+v", priority, l, rival)
				}

				resign()
				resigned := time.Now()
				if l := r.AwaitLeader("", "job"); l.Identity != "mine" || time.Since(resigned) > time.Second {
					t.Errorf("priority %d: %+v leads %v after the rival has resigned", priority, l, time.Since(resigned))
				}
			}
		})
	}
}

// synctest fails if a goroutine is left. The newest go-redis would start one after ten failed dials.
func TestCallsThatFailDuringACutLeaveNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := electiontest.New(t)
		lock := r.Manager.NewLock("k")
		must.Succeed(t, lock.TryLock(t.Context()))
		must.Succeed(t, lock.Unlock(t.Context()))
		r.Cut()
		for range 20 {
			if lock.TryLock(t.Context()) == nil {
				t.Fatal("the lock was acquired during a cut")
			}
		}
	})
}
