//go:build long || !race

package resourcelock_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// With ReleaseOnCancel, client-go releases as soon as a step-down has cancelled it, but the program has had no time to stop its work.
func TestStepDownLeavesTheWorkTheMarginOfClientGo(t *testing.T) {
	const margin = leaseDuration - renewDeadline
	for _, exits := range []bool{false, true} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			m, toRedis := s.Remote(t)
			a := newCandidate(t, m, "a")
			ctx, cancel := a.lock.Context(t.Context())
			defer cancel()
			a.runIn(t, ctx)
			time.Sleep(time.Second)
			b := newCandidate(t, s.Manager(t), "b", fast).run(t)
			time.Sleep(3 * retryPeriod)
			must.Succeed(t, election.RequestStepDown(t.Context(), s.Manager(t), "ns", "name"))
			if <-a.done; exits {
				toRedis.Silence()
			}
			if time.Sleep(margin - time.Second/10); len(b.epochs()) > 0 {
				t.Fatal("the next leader has begun under running work")
			}
			if time.Sleep(time.Second); len(b.epochs()) != 1 {
				t.Fatalf("the next leader has not begun after the margin; the last one has exited: %t", exits)
			}
			terms, err := election.History(t.Context(), s.Manager(t), "ns", "name")
			isSteppedDown := func(term redlock.Term) bool { return term.Reason == redlock.EndSteppedDown }
			if err != nil || !exits && !slices.ContainsFunc(terms, isSteppedDown) {
				t.Errorf("the history is %+v, %v", terms, err)
			}
			toRedis.Mend()
		})
	}
}

func TestElectorIgnoresAdvertisedValues(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		advertises := func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.Advertise = "first" }
		a := newCandidate(t, s.Manager(t), "a", advertises)
		if err := a.lock.Proclaim(t.Context(), "x"); !errors.Is(err, redlock.ErrNotHeld) {
			t.Errorf("without a term the error is %v", err)
		}
		a.run(t)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b").run(t)
		seen := election.Watch(t.Context(), s.Manager(t), "ns", "name")
		if l := <-seen; l.Identity != "a" || l.Advertised != "first" {
			t.Errorf("Watch tells %+v", l)
		}
		before, raw := read(t, b.lock)
		if err := a.lock.Proclaim(t.Context(), "second"); err != nil {
			t.Fatal(err)
		}
		if l := <-seen; l.Identity != "a" || l.Advertised != "second" {
			t.Errorf("Watch tells %+v", l)
		}
		if after, rawAfter := read(t, b.lock); *after != *before || raw != rawAfter {
			t.Errorf("the record was %s, and is %s", raw, rawAfter)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if !a.elector.IsLeader() || a.elector.GetLeader() != "a" || len(a.epochs()) != 1 {
			t.Errorf("a leads: %v; it sees %q", a.elector.IsLeader(), a.elector.GetLeader())
		}
		if err := a.lock.Proclaim(t.Context(), strings.Repeat("x", 5000)); err == nil {
			t.Error("a value that is too long is accepted")
		}
	})
}

// client-go cuts these LeaseDurations to whole seconds, which leaves no more than the RenewDeadline.
func TestStepDownLeavesTheMarginOfALeaseDurationWithAFraction(t *testing.T) {
	for lease, renew := range map[time.Duration]time.Duration{1900 * time.Millisecond: 1500 * time.Millisecond, 2500 * time.Millisecond: 2 * time.Second} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			short := func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
				lec.LeaseDuration, lec.RenewDeadline, lec.RetryPeriod = lease, renew, 200*time.Millisecond
			}
			a := newCandidate(t, s.Manager(t), "a", short)
			ctx, cancel := a.lock.Context(t.Context())
			defer cancel()
			a.runIn(t, ctx)
			time.Sleep(time.Second)
			b := newCandidate(t, s.Manager(t), "b", short, fast).run(t)
			time.Sleep(time.Second)
			must.Succeed(t, election.RequestStepDown(t.Context(), s.Manager(t), "ns", "name"))
			<-ctx.Done()
			if time.Sleep(lease - renew); len(b.epochs()) > 0 {
				t.Errorf("%v: the next leader has begun within the margin", lease)
			}
			if time.Sleep(time.Second); len(b.epochs()) != 1 {
				t.Errorf("%v: the next leader has not begun a second after the margin", lease)
			}
		})
	}
}
