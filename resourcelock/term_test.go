package resourcelock_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"

	"k8s.io/client-go/tools/leaderelection"
)

// The elector ends at its next renewal after the loss, and not at its RenewDeadline.
func TestContextEndsTheElectorAtALoss(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a")
		ctx, cancel := a.lock.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		time.Sleep(time.Second)
		lost := a.lock.Lost()
		s.DeleteLease()
		start := time.Now()
		<-a.done
		if d := time.Since(start); d > retryPeriod {
			t.Errorf("a led on for %v", d)
		}
		if err := context.Cause(ctx); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("the cause is %v", err)
		}
		select {
		case <-lost:
		default:
			t.Error("Lost is not closed")
		}
	})
}

// The process was paused before the elector could report that it leads.
func TestContextEndsTheElectorAfterALossDuringTheAcquisition(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		var reported time.Time
		ops := &opsLock{after: func(op string, err error) {
			if op == "create" && err == nil {
				time.Sleep(leaseDuration)
				reported = time.Now()
			}
		}}
		a := newCandidate(t, s.Manager(t), "a", ops.record)
		started := make(chan error, 1)
		go func() { started <- a.lock.Start(t.Context()) }()
		ctx, cancel := a.lock.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		<-a.done
		if d := time.Since(reported); d > time.Second || a.stops() != 1 {
			t.Errorf("a led on for %v, and stopped %d times", d, a.stops())
		}
		if err := context.Cause(ctx); !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("the cause is %v", err)
		}
		if err := <-started; !errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("Start returned %v", err)
		}
	})
}

// Redis does not answer, and with these durations client-go alone would lead after the TTL is over.
func TestContextEndsTheWorkBeforeTheTTL(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m, network := s.Remote(t)
		worked := time.Duration(-1)
		var start time.Time
		a := newCandidate(t, m, "a", func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
			lec.RenewDeadline, lec.RetryPeriod = 14*time.Second, 5*time.Second
			lec.Callbacks.OnStartedLeading = func(ctx context.Context) {
				<-ctx.Done()
				worked = time.Since(start)
			}
		})
		ctx, cancel := a.lock.Context(t.Context())
		defer cancel()
		a.runIn(t, ctx)
		time.Sleep(time.Second)
		start = time.Now()
		network.Silence()
		<-a.done
		synctest.Wait()
		if worked < 0 || worked >= leaseDuration-time.Second {
			t.Errorf("the work went on for %v, with a TTL of %v that had begun a second before", worked, leaseDuration)
		}
		network.Mend()
	})
}

// When client-go could not renew in time it releases the lease first, and stops the work afterwards. Context reverses that.
func TestContextIsCancelledBeforeTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		a := newCandidate(t, s.Manager(t), "a").lock
		if err := a.Create(t.Context(), recordOf(a, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := a.Context(t.Context())
		defer cancel()
		heldWhenCancelled := make(chan bool, 1)
		defer context.AfterFunc(ctx, func() { heldWhenCancelled <- s.HasLease() })()
		s[0].SetError("LOADING") // the release comes after the end of the work's context
		if err := a.Update(t.Context(), rl.LeaderElectionRecord{}); err == nil {
			t.Fatal("a release without Redis")
		}
		s[0].SetError("")
		if !<-heldWhenCancelled || !errors.Is(context.Cause(ctx), redlock.ErrNotHeld) {
			t.Errorf("the cause is %v", context.Cause(ctx))
		}
	})
}

// It continues after a few calls, and at the end of the validity at the latest.
func TestReleaseGivesUpOnAServerThatHangs(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m, network := s.Remote(t)
		ops := new(opsLock)
		a := newCandidate(t, m, "a", ops.record)
		a.run(t)
		time.Sleep(leaseDuration) // renewed every 2s, last at 14s
		network.Silence()
		start := time.Now()
		a.stop()
		<-a.done
		if d := time.Since(start); d > 3*time.Second { // The read waits for 0.5s, and the release for 2.5s.
			t.Errorf("the elector ended after %v", d)
		}
		if n := len(ops.since(start)); n > 3 {
			t.Errorf("%d calls to release: %q", n, ops.since(start))
		}
		network.Mend()
	})
}

func TestReleaseReportsAClosedManager(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m := s.Manager(t)
		a := newCandidate(t, m, "a").lock
		if err := a.Create(t.Context(), recordOf(a, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		_ = m.Close()
		if err := a.Update(t.Context(), rl.LeaderElectionRecord{}); !errors.Is(err, redlock.ErrClosed) || !s.HasLease() {
			t.Errorf("Update returned %v; the lease is there: %v", err, s.HasLease())
		}
	})
}

// Shortly before the end of the validity client-go reads the lease and releases it: neither call waits longer.
func TestReleaseEndsWithTheValidity(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m, network := s.Remote(t)
		a := newCandidate(t, m, "a").lock
		if err := a.Create(t.Context(), recordOf(a, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		network.Silence()
		time.Sleep(m.Validity(leaseDuration) - 100*time.Millisecond)
		start := time.Now()
		_, _, _ = a.Get(t.Context())
		_ = a.Update(t.Context(), rl.LeaderElectionRecord{})
		if d := time.Since(start); d > 100*time.Millisecond {
			t.Errorf("it took %v, 100ms before the end of the validity", d)
		}
		network.Mend()
	})
}

// Somebody else leads while client-go still retries, with FastHandover.
func TestGetDoesNotWaitAfterALoss(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a", fast).run(t)
		time.Sleep(time.Second)
		expireLease(s)
		b := newCandidate(t, s.Manager(t), "b").lock
		if err := b.Create(t.Context(), recordOf(b, time.Hour)); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		<-a.done
		if d := time.Since(start); d > retryPeriod+renewDeadline {
			t.Errorf("a led on for %v", d)
		}
	})
}

// The elector is cancelled during the acquisition, and will not release the lease.
func TestCancelledAcquisitionLeavesNoKey(t *testing.T) {
	for _, d := range []bubble.Direction{bubble.ToServer, bubble.ToClient} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			m, network := s.Remote(t)
			a := newCandidate(t, m, "a")
			// Only the acquisition hangs.
			lec := newOpsElector(t, a, func(op string) {
				if op == "create" {
					network.Each(func(l *bubble.Link) { l.Hold(d) })
				}
			})
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { defer close(done); lec.Run(ctx) }()
			time.Sleep(100 * time.Millisecond)
			cancel()
			start := time.Now()
			<-done
			if d := time.Since(start); d > 0 {
				t.Errorf("Run returned after %v", d)
			}
			network.Each(func(l *bubble.Link) { l.Release(d) })
			time.Sleep(3 * time.Second)
			if s.HasLease() || len(a.epochs()) > 0 {
				t.Errorf("the key is there: %v; started %d times", s.HasLease(), len(a.epochs()))
			}
		})
	}
}

// An error of FenceFloor fails the attempt, and a call that hangs is ended.
func TestEpochExceedsTheFenceFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		answer := func(context.Context) (uint64, error) { return 41, nil }
		a := newCandidate(t, s.Manager(t), "a", func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) {
			cfg.FenceFloor = func(ctx context.Context) (uint64, error) { return answer(ctx) }
		}).lock
		if err := a.Create(t.Context(), recordOf(a, leaseDuration)); err != nil || a.Epoch() != 42 {
			t.Fatalf("epoch %d: %v", a.Epoch(), err)
		}
		if r := get(t, a); r.LeaderTransitions != 41 {
			t.Errorf("%d transitions", r.LeaderTransitions)
		}
		if err := a.Update(t.Context(), rl.LeaderElectionRecord{}); err != nil {
			t.Fatal(err)
		}
		broken := errors.New("no database")
		answer = func(context.Context) (uint64, error) { return 0, broken }
		if err := a.Create(t.Context(), recordOf(a, leaseDuration)); !errors.Is(err, broken) || s.HasLease() {
			t.Errorf("acquired without a floor: %v", err)
		}
		answer = func(ctx context.Context) (uint64, error) { <-ctx.Done(); return 0, ctx.Err() }
		start := time.Now()
		err := a.Update(context.Background(), recordOf(a, leaseDuration))
		if err == nil || !strings.Contains(err.Error(), "Config.FenceFloor") || time.Since(start) > leaseDuration/3 {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
		if errors.Is(err, context.DeadlineExceeded) { // metrics would count it as cancelled
			t.Errorf("the error says that the caller has given up: %v", err)
		}
	})
}

// A renewal without an answer is an error but not a loss.
func TestInconclusiveRenewalCanBeRepeated(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m, network := s.Remote(t)
		a := newCandidate(t, m, "a").lock
		if err := a.Create(t.Context(), recordOf(a, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		epoch := a.Epoch()
		network.Silence()
		start := time.Now()
		err := a.Update(context.Background(), recordOf(a, leaseDuration))
		if !errors.Is(err, redlock.ErrInconclusive) || time.Since(start) > leaseDuration/3+time.Second {
			t.Fatalf("after %v: %v", time.Since(start), err)
		}
		network.Mend()
		if err := a.Update(t.Context(), recordOf(a, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(leaseDuration - time.Second)
		if r := get(t, a); r.HolderIdentity != "a" || a.Epoch() != epoch {
			t.Errorf("held by %q under epoch %d, want a under %d", r.HolderIdentity, a.Epoch(), epoch)
		}
	})
}

// After a release it leads again at once.
func TestSecondRunWaitsForALeaseThatWasNotReleased(t *testing.T) {
	for _, release := range []bool{true, false} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			a := newCandidate(t, s.Manager(t), "a", func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) {
				lec.ReleaseOnCancel = release
			}).run(t)
			time.Sleep(time.Second)
			a.stop()
			<-a.done
			a.run(t)
			time.Sleep(10 * time.Millisecond)
			if leads := len(a.epochs()) == 2; leads != release {
				t.Errorf("released: %v; leads again at once: %v", release, leads)
			}
			time.Sleep(leaseDuration + 3*retryPeriod)
			if len(a.epochs()) != 2 {
				t.Errorf("it led %d times", len(a.epochs()))
			}
		})
	}
}

// Without epochs the number of terms is known only from the records.
func TestEndOfATermWithoutEpochsChangesTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 3)
		plain := func(cfg *resourcelock.Config, _ *leaderelection.LeaderElectionConfig) { cfg.QuorumFencing = false }
		b := newCandidate(t, s.Manager(t), "b", plain).run(t)
		time.Sleep(time.Second)
		a := newCandidate(t, s.Manager(t), "a", plain).run(t)
		time.Sleep(time.Second)
		b.stop()
		<-b.done
		time.Sleep(3 * retryPeriod)
		if !a.elector.IsLeader() {
			t.Fatal("a does not lead")
		}
		expireLease(s)
		time.Sleep(retryPeriod + time.Second)
		if a.elector.IsLeader() {
			t.Error("the lease is gone, and the elector still believes that it leads")
		}

		c := newCandidate(t, s.Manager(t), "c", plain).lock
		a.stop()
		<-a.done
		if err := c.Create(t.Context(), recordOf(c, leaseDuration)); err != nil {
			t.Fatal(err)
		}
		c.RecordEvent("became leader")
		c.RecordEvent("stopped leading")
		time.Sleep(time.Minute)
		if r := get(t, c); r.HolderIdentity != "" {
			t.Errorf("nobody leads, and the record is %+v", r)
		}
	})
}
