package resourcelock_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func withPriority(priority int) option {
	return func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.Priority = priority }
}

// runWithContext runs the elector with a context of its lock.
func (c *candidate) runWithContext(t *testing.T) *candidate {
	ctx, cancel := c.lock.Context(context.Background())
	t.Cleanup(cancel)
	c.runIn(t, ctx).reportStop(ctx, cancel)
	return c
}

// reportStop calls the CancelFunc of Lock.Context after a step-down, as a program does whose work stops at once.
func (c *candidate) reportStop(ctx context.Context, cancel context.CancelFunc) {
	done := c.done
	go func() {
		if <-done; errors.Is(context.Cause(ctx), resourcelock.ErrSteppedDown) {
			cancel()
		}
	}()
}

func TestElectorThatCannotWorkIsReplacedByOneThatCan(t *testing.T) {
	for name, handover := range map[string][]option{"polling": nil, "FastHandover": {fast}} {
		t.Run(name, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				var broken atomic.Bool
				canWork := func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
					cfg.CanWork = func(context.Context) error {
						if broken.Load() {
							return errors.New("it cannot work")
						}
						return nil
					}
				}
				a := newCandidate(t, s.Manager(t), "a", canWork, withPriority(1)).runWithContext(t)
				time.Sleep(time.Second)
				b := newCandidate(t, s.Manager(t), "b", handover...).runWithContext(t)
				time.Sleep(2 * leaseDuration)
				broken.Store(true)
				within := 18 * time.Second
				if handover == nil {
					within += 3 * 2 * retryPeriod // it polls to notice, to ask, and to acquire
				}
				time.Sleep(within)
				if !a.ended() || !b.elector.IsLeader() {
					t.Errorf("a has stopped: %v, and b leads: %v", a.ended(), b.elector.IsLeader())
				}
			})
		})
	}
}

func TestStepDownForABetterCandidateHasABareCause(t *testing.T) {
	cannotWork := func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
		cfg.CanWork = func(context.Context) error { return errors.New("no database") }
	}
	for name, worse := range map[string]option{"Priority": withPriority(-1), "CanWork": cannotWork} {
		t.Run(name, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				a := newCandidate(t, s.Manager(t), "a", worse)
				ctx, cancel := a.lock.Context(t.Context())
				defer cancel()
				a.runIn(t, ctx)
				time.Sleep(leaseDuration)
				newCandidate(t, s.Manager(t), "b", fast).runWithContext(t)
				time.Sleep(2 * leaseDuration)
				if cause := context.Cause(ctx); cause != resourcelock.ErrSteppedDown {
					t.Errorf("the cause is %q, want the bare ErrSteppedDown", cause)
				}
			})
		})
	}
}
