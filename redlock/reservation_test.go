package redlock_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// The release reaches the far node after the successor's acquisition, so the reservation begins there when the successor already leads.
func TestReservationOnAFarNodeEndsWithTheHandover(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		first, third := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		a, _ := delayed(first.Manager, redlock.WithIdentity("a"))
		b, _ := delayed(w.instance(t, redlock.Config{}).Manager, redlock.WithIdentity("b"), redlock.WithAutoRenew(time.Second))
		c, _ := delayed(third.Manager, redlock.WithIdentity("c"))
		wantLockAfter(t, a, 0)
		must.Succeed(t, first.RequestHandover(t.Context(), "k", "b"))
		synctest.Wait()
		first.links[2].Delay(bubble.Both, 20*time.Millisecond)
		mustRelease(t, a)
		must.Succeed(t, b.TryLock(t.Context()))
		time.Sleep(5 * time.Second)
		if timer, _ := w[2].Get("k:timer"); strings.HasPrefix(timer, "for:") {
			t.Errorf("the far node has %q for %v", timer, w[2].TTL("k:timer"))
		}
		mustRelease(t, b)
		third.links[0].Cut()
		must.Succeed(t, c.TryLock(t.Context()))
	})
}

func TestReservationThatAnOlderReleaseHasExtendedIsDropped(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		l, _ := delayed(w.instance(t, redlock.Config{}).Manager)
		wantLockAfter(t, l, 0)
		mustRelease(t, l)
		for _, s := range w {
			must.Succeed(t, s.Set("k:timer", "for:b"))
			s.SetTTL("k:timer", 720*time.Hour)
		}
		must.Succeed(t, l.TryLock(t.Context()))
	})
}

// An election and a job of one name have different counters, and share the record.
func TestTwoCountersOfOneLeaseTakeTurnsInSilence(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		for _, s := range w {
			memredis.GiveID(s)
		}
		var lines atomic.Int32
		log := funcr.New(func(_, line string) { lines.Add(1); t.Log(line) }, funcr.Options{})
		var locks []*redlock.Lock
		for _, counter := range []string{"k:epoch", "k:fence"} {
			locks = append(locks, withCounter(w.instance(t, redlock.Config{Logger: log}).Manager, counter))
		}
		for i, turn := range []int{0, 1, 0, 0, 1, 1, 0} {
			l := locks[turn]
			if wantLockAfter(t, l, 0); l.FencingToken() != uint64(i+1) {
				t.Errorf("lease %d has token %d", i+1, l.FencingToken())
			}
			mustRelease(t, l)
		}
		if synctest.Wait(); lines.Load() != 0 {
			t.Errorf("%d lines were logged", lines.Load())
		}
	})
}

// On Redlock the first holder's token is agreed in a second round, and it never releases the lease.
func TestOtherCounterContinuesAfterACrash(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		w.raiseCounter(t, "k:fence")
		crashing := w.instance(t, redlock.Config{})
		job := withCounter(crashing.Manager, "k:fence")
		leader := withCounter(w.instance(t, redlock.Config{}).Manager, "k:epoch")
		wantLockAfter(t, job, 0)
		crashing.each((*bubble.Link).Cut)
		if wantLockAfter(t, leader, 30*time.Second); leader.FencingToken() != job.FencingToken()+1 {
			t.Errorf("token %d follows %d", leader.FencingToken(), job.FencingToken())
		}
	})
}

func withCounter(m *redlock.Manager, counter string) *redlock.Lock {
	return m.NewLock("k:lease", redlock.WithQuorumFencing(counter), redlock.WithLockDelay(m.NewWitness("k:lease", counter, logr.Logger{})))
}
