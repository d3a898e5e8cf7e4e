//go:build envtest

package envtest

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// One of several processes leads: after a start, after a graceful stop of the leader, and after a crash.
func TestOneReplicaLeadsAtATime(t *testing.T) {
	inBoth(t, short, func(t *testing.T, w *world) {
		w.startN(3, byRedis)
		first := w.log.leaderAfter(t, 0).by
		w.work(5, first)

		at := first.terminate()
		second := w.log.leaderAfter(t, at).by
		w.work(5, second)
		if e := first.awaitExit(); e.Error != "" {
			t.Errorf("the first leader ended with %s", e.Error)
		}

		w.awaitListeners(1)
		at = now()
		w.kill(second)
		third := w.log.leaderAfter(t, at).by
		w.work(5, third)
		if e := third.epoch(); e < 3 || e > 3 && len(w.redis) == 1 { // on several servers an attempt can use an epoch
			t.Errorf("the epoch of the third term is %d", e)
		}
	})
}

// A leader releases the lease after its work has ended, even if that takes long. The next one does not begin earlier.
func TestWorkEndsBeforeTheNextBegins(t *testing.T) {
	t.Parallel()
	inBoth(t, short, func(t *testing.T, w *world) {
		linger := 2 * short.Lease
		first := w.start(byRedis, func(p *plan) { p.Linger = linger })
		first.await("leading")
		w.start(byRedis)
		w.awaitListeners(1)
		at := first.terminate()
		next := w.log.leaderAfter(t, at)
		ended := first.await("stopped leading")
		if next.At < ended.At {
			t.Errorf("the next leader began %v before the end", time.Duration(ended.At-next.At))
		}
		if took := time.Duration(ended.At - at); took < linger {
			t.Errorf("the work ended after %v: it shows nothing", took)
		}
		if e := first.awaitExit(); e.Error != "" {
			t.Errorf("the first leader ended with %s", e.Error)
		}
	})
}

// Redis is unreachable: the leader stops within LeaseDuration, and afterwards there is a leader with a higher epoch. If Redis has
// lost its data, this needs a candidate that has observed the epoch, or FenceFloor.
func TestLossOfRedis(t *testing.T) {
	t.Parallel()
	for how, fault := range map[string]struct {
		away, back func(*redistest.Server)
		replace    bool // the leader, while Redis is away
	}{
		"stopped":          {(*redistest.Server).Stop, (*redistest.Server).Continue, true},
		"restarted, empty": {(*redistest.Server).Kill, (*redistest.Server).RestartEmpty, false},
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			inBoth(t, short, func(t *testing.T, w *world) {
				w.startN(2, byRedis)
				first := w.log.leaderAfter(t, 0)
				w.awaitListeners(1) // the other has seen the first one's epoch
				for _, s := range w.quorum() {
					fault.away(s)
				}
				at := now() // no renewal after this
				stopped := first.by.await("stopped leading")
				if took := time.Duration(stopped.At - at); took >= short.Lease {
					t.Errorf("the leader stopped %v after the loss of Redis", took)
				}
				if e := first.by.awaitExit(); e.Error == "" {
					t.Error("the manager that lost its lease ended without an error")
				}
				if fault.replace {
					w.start(byRedis)
				}
				time.Sleep(short.Lease)
				back := now()
				for _, s := range w.quorum() {
					fault.back(s)
				}
				next := w.log.leaderAfter(t, at)
				if next.At < back {
					t.Error("somebody was elected without Redis")
				}
				if next.Epoch <= first.Epoch {
					t.Errorf("epoch %d came after %d", next.Epoch, first.Epoch)
				}
				w.work(3, next.by)
			})
		})
	}
}

// The lease of a leader is deleted. Its manager returns an error at the next renewal, and the next term has a higher epoch. Until
// that renewal another candidate could acquire the lease, but waiting followers read it only when the TTL ends.
func TestDeletedLease(t *testing.T) {
	inBoth(t, short, func(t *testing.T, w *world) {
		w.startN(2, byRedis)
		first := w.log.leaderAfter(t, 0)
		w.work(1, first.by)
		w.awaitListeners(1)
		at := now()
		for _, s := range w.redis {
			s.Client().Del(t.Context(), w.leaseKey())
		}
		first.by.await("stopped leading")
		if e := first.by.awaitExit(); !strings.Contains(e.Error, "lease lost") {
			t.Errorf("the manager ended with %q", e.Error)
		}
		next := w.log.leaderAfter(t, at)
		if next.Epoch != first.Epoch+1 {
			t.Errorf("epoch %d came after %d", next.Epoch, first.Epoch)
		}
	})
}
