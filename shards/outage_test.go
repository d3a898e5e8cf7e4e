package shards

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// workUnless makes Work fail while broken is set.
func workUnless(broken *atomic.Bool) func(*Config) {
	return withWork(func(ctx context.Context, _ int) error {
		for !broken.Load() {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(time.Second):
			}
		}
		return errBroken
	})
}

func TestRequestToStepDownMovesTheShard(t *testing.T) {
	for name, work := range map[string]func(context.Context, int) error{
		"while Work runs": func(ctx context.Context, _ int) error {
			<-ctx.Done()
			cause := context.Cause(ctx)
			if errors.Is(cause, election.ErrSteppedDown) && cause != election.ErrSteppedDown {
				t.Errorf("the cause is %q, want the bare ErrSteppedDown", cause)
			}
			return nil
		},
		"after Work has returned": func(context.Context, int) error { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGroup(t, 4)
				a, b := g.join("a", withWork(work)), g.join("b", withWork(work))
				time.Sleep(3 * retryPeriod)
				from, to := a, b
				if slices.Contains(b.Assignment().Owned, 2) {
					from, to = b, a
				}
				m, err := redlock.NewSingle(bubble.NewLink(g.server).Client(t))
				if err != nil {
					t.Fatal(err)
				}
				defer m.Close()
				if err := election.RequestStepDown(t.Context(), m, "ns", "name/2"); err != nil {
					t.Fatal(err)
				}
				time.Sleep(4 * retryPeriod) // the leader learns of it from its next renewal
				if !slices.Contains(to.Assignment().Owned, 2) {
					t.Errorf("afterwards the old leader has %v, and the other member %v", from.Assignment().Owned, to.Assignment().Owned)
				}
			})
		})
	}
}
