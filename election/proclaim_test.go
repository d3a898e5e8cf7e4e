package election

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestProclaimReachesWatchWithinMilliseconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := newCandidate(t, newHistory(), server, "a", func(c *Config) { c.Advertise = "first" }).run()
		time.Sleep(time.Second)
		other := newCandidate(t, newHistory(), server, "b")
		seen := Watch(t.Context(), other.m, "ns", "name")
		if l := <-seen; l.Identity != "a" || l.Advertised != "first" || l.Epoch != 1 {
			t.Fatalf("Watch tells %+v", l)
		}
		time.Sleep(time.Minute)
		begin := time.Now()
		if err := a.Proclaim(t.Context(), "second"); err != nil {
			t.Fatal(err)
		}
		l := <-seen
		if d := time.Since(begin); l.Identity != "a" || l.Advertised != "second" || l.Epoch != 1 || d > 5*time.Millisecond {
			t.Errorf("after %v Watch tells %+v", d, l)
		}
		if !a.IsLeader() || a.Epoch() != 1 {
			t.Error("the term has changed")
		}
		if err := a.StepDown(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		if l, _ := readRecord(t, a.m); l.Advertised != "first" || l.Epoch != 2 {
			t.Errorf("the next term begins as %+v", l)
		}
	})
}

func TestProclaimRefusesABadValueAndAFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := newCandidate(t, newHistory(), server, "a")
		if err := a.Proclaim(t.Context(), "x"); !errors.Is(err, ErrNotLeading) {
			t.Errorf("without a term the error is %v", err)
		}
		a.run()
		time.Sleep(time.Second)
		for _, bad := range []string{strings.Repeat("x", 4<<10+1), "\xff"} {
			if err := a.Proclaim(t.Context(), bad); err == nil || !strings.Contains(err.Error(), "bytes long") {
				t.Errorf("for a bad value the error is %v", err)
			}
		}
		// No character is longer in JSON than this one.
		if err := a.Proclaim(t.Context(), strings.Repeat("\x00", 4<<10)); err != nil {
			t.Error(err)
		}
		server.Del(leaseKey)
		if err := a.Proclaim(t.Context(), "x"); !errors.Is(err, ErrLost) {
			t.Errorf("without the lease the error is %v", err)
		}
		synctest.Wait()
		if a.IsLeader() && a.Epoch() == 1 {
			t.Error("the loss was not noticed")
		}
	})
}

func TestProclaimWaitsForRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := newCandidate(t, newHistory(), server, "a").run()
		time.Sleep(time.Second)
		a.link.Cut()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err := a.Proclaim(ctx, "x"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with a context that ends the error is %v", err)
		}
		time.AfterFunc(3*time.Second, a.link.Mend)
		if err := a.Proclaim(t.Context(), "y"); err != nil {
			t.Error(err)
		}
		if l, _ := readRecord(t, a.m); l.Advertised != "y" {
			t.Errorf("the lease says %+v", l)
		}
		a.link.Cut()
		if err := a.Proclaim(t.Context(), "z"); !errors.Is(err, ErrLost) {
			t.Errorf("when the lease is lost the error is %v", err)
		}
	})
}

func TestConcurrentProclaimsLeaveOneValueEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := newCandidate(t, newHistory(), server, "a", func(c *Config) { c.OnLeader = func(Leader) {} }).run()
		time.Sleep(time.Second)
		var wg sync.WaitGroup
		for i := range 20 {
			wg.Go(func() {
				if err := a.Proclaim(t.Context(), strings.Repeat("x", i)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if l, _ := readRecord(t, a.m); l.Advertised != a.notifier.current().Advertised {
			t.Errorf("the lease says %q, and the leader thinks %q", l.Advertised, a.notifier.current().Advertised)
		}
	})
}
