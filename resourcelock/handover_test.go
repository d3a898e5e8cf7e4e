package resourcelock_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
)

// Epoch and LeaderTransitions grow by one.
func TestFollowerLeadsAfterAGracefulRelease(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a").run(t)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b").run(t)
		time.Sleep(3 * retryPeriod)
		if !a.elector.IsLeader() || b.elector.IsLeader() || b.elector.GetLeader() != "a" {
			t.Fatalf("want a to lead, and b to know: b sees %q", b.elector.GetLeader())
		}
		before := get(t, b.lock).LeaderTransitions

		a.stop()
		<-a.done
		time.Sleep(3 * retryPeriod)
		if !b.elector.IsLeader() || a.stops() != 1 {
			t.Fatalf("b leads: %v; a stopped %d times", b.elector.IsLeader(), a.stops())
		}
		r := get(t, b.lock)
		if r.HolderIdentity != "b" || r.LeaderTransitions != before+1 {
			t.Fatalf("record says %q with %d transitions, want b with %d", r.HolderIdentity, r.LeaderTransitions, before+1)
		}
		if !equal(a.epochs(), []uint64{1}) || !equal(b.epochs(), []uint64{2}) {
			t.Fatalf("epochs %v and %v", a.epochs(), b.epochs())
		}
	})
}

func TestDeletedLeaseEndsTheTerm(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a").run(t)
		time.Sleep(retryPeriod + time.Second)
		first := a.lock.Epoch()
		s.DeleteLease()
		start := time.Now()
		<-a.done
		if d := time.Since(start); d > renewDeadline+retryPeriod {
			t.Fatalf("a led on for %v", d)
		}
		if a.stops() != 1 || a.lock.Epoch() != 0 {
			t.Fatalf("stopped %d times, epoch %d", a.stops(), a.lock.Epoch())
		}
		a.run(t)
		time.Sleep(retryPeriod)
		if !a.elector.IsLeader() || len(a.epochs()) != 2 || a.lock.Epoch() <= first {
			t.Fatalf("after another Run: leads %v, epochs %v", a.elector.IsLeader(), a.epochs())
		}
	})
}

// Another candidate led and released while our elector was still retrying.
func TestLostTermIsNotContinuedUnderAnotherEpoch(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a").run(t)
		time.Sleep(time.Second)
		s.DeleteLease()
		other := s.Manager(t).NewLock("{ns/name}:lease")
		if err := other.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(retryPeriod + time.Second) // a's renewal has failed
		if a.ended() {
			t.Fatal("the elector gave up before its RenewDeadline: this test shows nothing")
		}
		if err := other.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(retryPeriod + time.Second) // free: client-go's renew loop would acquire it
		if a.elector.IsLeader() || s.HasLease() {
			t.Fatalf("after the loss a leads: %v; the lease is taken: %v", a.elector.IsLeader(), s.HasLease())
		}
		<-a.done
		if len(a.epochs()) != 1 || a.stops() != 1 {
			t.Fatalf("started %d times, stopped %d times", len(a.epochs()), a.stops())
		}
	})
}

// The candidates remember the highest epoch.
func TestEpochsGrowWhenRedisComesBackEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		for range 3 {
			a := newCandidate(t, s.Manager(t), "a").run(t)
			time.Sleep(time.Second)
			a.stop()
			<-a.done
		}
		a := newCandidate(t, s.Manager(t), "a").run(t)
		b := newCandidate(t, s.Manager(t), "b").run(t)
		time.Sleep(3 * retryPeriod) // both have observed epoch 4
		s[0].FlushAll()
		time.Sleep(leaseDuration + 5*retryPeriod) // the lock delay, between two polls
		leader := a
		if b.elector.IsLeader() {
			leader = b
		}
		if e := leader.lock.Epoch(); e != 5 {
			t.Fatalf("epoch %d after four terms and a flush, want 5 (a: %v, b: %v)", e, a.epochs(), b.epochs())
		}
	})
}

// Redis cannot be reached for longer than RenewDeadline. Afterwards there is a leader again.
func TestLeaderStopsInTimeWithoutRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		a := newCandidate(t, s.Manager(t), "a").run(t)
		time.Sleep(retryPeriod / 2)
		b := newCandidate(t, s.Manager(t), "b").run(t)
		time.Sleep(3 * retryPeriod)
		s[0].SetError("LOADING it is away")
		start := time.Now()
		<-a.done
		if d := time.Since(start); d >= leaseDuration {
			t.Fatalf("the leader stopped after %v", d)
		}
		time.Sleep(leaseDuration)
		s[0].SetError("")
		a.run(t)
		time.Sleep(2*retryPeriod + time.Second)
		if a.elector.IsLeader() == b.elector.IsLeader() {
			t.Fatalf("a leads: %v, b leads: %v", a.elector.IsLeader(), b.elector.IsLeader())
		}
		if e := max(a.lock.Epoch(), b.lock.Epoch()); e != 2 {
			t.Fatalf("epoch %d, want 2", e)
		}
	})
}

// The leader was paused while another took over, and is cancelled then.
func TestReleaseDoesNotTouchAnotherLeadersLease(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a")
		rec := rl.LeaderElectionRecord{HolderIdentity: "a", LeaseDurationSeconds: 15}
		if err := a.lock.Create(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
		time.Sleep(leaseDuration + time.Second) // it was paused
		b := newCandidate(t, s.Manager(t), "b")
		rec.HolderIdentity = "b"
		if err := b.lock.Update(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
		if r := get(t, a.lock); r.HolderIdentity != "b" {
			t.Fatalf("a sees %q", r.HolderIdentity)
		}
		if err := a.lock.Update(t.Context(), rl.LeaderElectionRecord{LeaseDurationSeconds: 1}); err != nil {
			t.Fatalf("releasing a lease that is gone: %v", err)
		}
		if r := get(t, b.lock); r.HolderIdentity != "b" {
			t.Fatalf("b's lease is %q's after a's release", r.HolderIdentity)
		}
	})
}

func TestReleaseAfterTheEndOfValidityDoesNotUseTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 1)
		a := newCandidate(t, s.Manager(t), "a")
		if err := a.lock.Create(t.Context(), rl.LeaderElectionRecord{LeaseDurationSeconds: 15}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(leaseDuration)
		start := time.Now()
		if err := a.lock.Update(t.Context(), rl.LeaderElectionRecord{}); err != nil || time.Since(start) != 0 {
			t.Fatalf("took %v: %v", time.Since(start), err)
		}
	})
}

func TestGetAndCreateReportTheStateOfTheLease(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a, b := newCandidate(t, s.Manager(t), "a").lock, newCandidate(t, s.Manager(t), "b").lock
		ctx := t.Context()
		rec := rl.LeaderElectionRecord{HolderIdentity: "a", LeaseDurationSeconds: 15}

		if _, _, err := a.Get(ctx); !apierrors.IsNotFound(err) {
			t.Fatalf("Get of a lease that nobody ever held: %v", err)
		}
		if err := a.Update(ctx, rl.LeaderElectionRecord{HolderIdentity: "a"}); err == nil || apierrors.IsConflict(err) {
			t.Fatalf("a lease of 0 seconds: %v", err)
		}
		if err := a.Create(ctx, rec); err != nil {
			t.Fatal(err)
		}
		if err := b.Create(ctx, rec); !apierrors.IsAlreadyExists(err) {
			t.Fatalf("Create of a taken lease: %v", err)
		}
		if err := b.Update(ctx, rec); !errors.Is(err, redlock.ErrNotAcquired) || apierrors.IsConflict(err) {
			t.Fatalf("Update of a taken lease: %v", err)
		}

		_, raw1, _ := b.Get(ctx)
		time.Sleep(time.Second)
		_, raw2, _ := b.Get(ctx)
		if string(raw1) != string(raw2) {
			t.Fatalf("nothing was written, and the raw record changed:\n%s\n%s", raw1, raw2)
		}
		if err := a.Update(ctx, rec); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // for the third node
		r3, raw3, _ := b.Get(ctx)
		if string(raw2) == string(raw3) {
			t.Fatal("the lease was renewed, and the raw record is the same")
		}
		if d := time.Since(r3.RenewTime.Time).Abs(); d > 50*time.Millisecond {
			t.Fatalf("RenewTime is %v off", d)
		}

		if err := a.Update(ctx, rl.LeaderElectionRecord{LeaderTransitions: r3.LeaderTransitions}); err != nil {
			t.Fatal(err)
		}
		r4, raw4, err := b.Get(ctx)
		if err != nil || r4.HolderIdentity != "" || r4.LeaderTransitions != r3.LeaderTransitions || string(raw4) == string(raw3) {
			t.Fatalf("after a release: %+v, %v", r4, err)
		}
	})
}

func TestCreateNeedsAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := redisnodes.Start(t, 3)
		m, links := s.Remote(t)
		b := newCandidate(t, m, "b").lock
		rec := rl.LeaderElectionRecord{HolderIdentity: "a", LeaseDurationSeconds: 15}
		if err := newCandidate(t, s.Manager(t), "a").lock.Create(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // for the third node
		links[0].Silence()
		if err := b.Create(t.Context(), rec); !apierrors.IsAlreadyExists(err) {
			t.Errorf("Create of a taken lease with one node down: %v", err)
		}
		links[0].Cut()
		links[1].Cut()
		if err := b.Create(t.Context(), rec); err == nil || apierrors.IsAlreadyExists(err) {
			t.Errorf("Create with two nodes down: %v", err)
		}
		if _, _, err := b.Get(t.Context()); err == nil || apierrors.IsNotFound(err) {
			t.Errorf("Get with two nodes down: %v", err)
		}
	})
}

func TestLeaseOfAnEarlierProcessWithTheSameIdentityIsNotOurs(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		old := newCandidate(t, s.Manager(t), "pod-0")
		if err := old.lock.Create(t.Context(), rl.LeaderElectionRecord{LeaseDurationSeconds: 15}); err != nil {
			t.Fatal(err)
		}
		young := newCandidate(t, s.Manager(t), "pod-0").run(t)
		time.Sleep(leaseDuration - time.Second)
		if young.elector.IsLeader() || len(young.epochs()) > 0 {
			t.Fatal("the new process leads by its name")
		}
		time.Sleep(3 * retryPeriod)
		if !young.elector.IsLeader() || len(young.epochs()) != 1 {
			t.Fatal("the new process does not lead after the old one's lease")
		}
	})
}
