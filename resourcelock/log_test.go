package resourcelock_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// A log can block, for example on a pipe that nobody reads. That must not delay the end of the work, and not cost the lease.

// blockedAt returns an option with a log that blocks for a minute at a message.
func blockedAt(message string) option {
	return func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
		cfg.Logger = funcr.New(func(_, line string) {
			if strings.Contains(line, message) {
				time.Sleep(time.Minute)
			}
		}, funcr.Options{})
	}
}

func TestBlockedLogDoesNotDelayTheEndOfTheWork(t *testing.T) {
	for _, c := range []struct {
		message string
		end     func(t *testing.T, s servers)
	}{
		{"Lost the lease", func(t *testing.T, s servers) { s.DeleteLease() }},
		{"Asked to step down", func(t *testing.T, s servers) {
			if err := election.RequestStepDown(t.Context(), s.Manager(t), "ns", "name"); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(c.message, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := redisnodes.Start(t, 1)
				ended := make(chan time.Time, 2)
				a := newCandidate(t, s.Manager(t), "a", blockedAt(c.message),
					func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
						lec.Callbacks.OnStartedLeading = func(ctx context.Context) { <-ctx.Done(); ended <- time.Now() }
					})
				ctx, cancel := a.lock.Context(t.Context())
				defer cancel()
				a.runIn(t, ctx)
				time.Sleep(time.Second)
				c.end(t, s)
				begin := time.Now()
				if d := (<-ended).Sub(begin); d > retryPeriod+100*time.Millisecond {
					t.Errorf("the work ended after %v, want the next renewal", d)
				}

				<-a.done
				next, cancelNext := a.lock.Context(t.Context())
				defer cancelNext()
				a.runIn(t, next)
				time.Sleep(2 * time.Minute) // the log continues
				if next.Err() != nil || !a.elector.IsLeader() {
					t.Errorf("the next term has ended: %v", context.Cause(next))
				}
			})
		})
	}
}

func TestBlockedLogDoesNotCostTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		a := newCandidate(t, s.Manager(t), "a", blockedAt("Acquired the lease"))
		ctx, cancel := a.lock.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		time.Sleep(2 * time.Minute)
		if ctx.Err() != nil || len(a.epochs()) != 1 {
			t.Errorf("the lease was lost: %v", context.Cause(ctx))
		}
	})
}
