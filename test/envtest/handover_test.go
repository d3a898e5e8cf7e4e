//go:build envtest

package envtest

import (
	"testing"
	"time"
)

// With controller-runtime's defaults and graceful stops, the next leader works within milliseconds with Redis and FastHandover,
// and at its next RetryPeriod with a Lease. Epochs grow by one.
func testGracefulHandover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		by      lockKind
		servers int
		n       int
		limit   time.Duration // of the median; it would be about half a RetryPeriod if followers only polled
	}{
		{"single", byRedis, 1, 30, full.Retry / 4},
		{"Redlock", byRedis, 3, 20, full.Retry / 4},
		{"Lease", byLease, 0, 20, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, c.servers, full)
			w.startN(3, c.by)
			leader := w.log.leaderAfter(t, 0)
			var asked, ended []time.Duration
			for i := range c.n {
				w.awaitListeners(1)
				if c.by == byLease { // at any point of a follower's RetryPeriod
					time.Sleep(full.Retry + time.Duration(i)*full.Retry/time.Duration(c.n))
				}
				at := leader.by.terminate()
				next := w.log.leaderAfter(t, at)
				asked = append(asked, time.Duration(next.At-at))
				ended = append(ended, time.Duration(next.At-leader.by.await("stopped leading").At))
				if c.by == byRedis {
					w.checkTerm(next, leader.Epoch)
				}
				if e := leader.by.awaitExit(); e.Error != "" {
					t.Fatalf("handover %d: the leader ended with %s", i, e.Error)
				}
				leader = next
				w.start(c.by)
			}
			lock := string(c.by) + ", " + c.name
			if c.by == byLease {
				lock = c.name
			}
			median := times.add(lock, "SIGTERM to the leader", w.durations, asked)
			times.add(lock, "the end of the leader's work", w.durations, ended)
			if c.limit != 0 && median > c.limit {
				t.Errorf("the median of %d handovers is %v, want at most %v", c.n, median, c.limit)
			}
		})
	}
}

// checkTerm checks that the epoch of e is greater than that of the term before, and that the record has it too. On one server it is the
// next one; on several, an attempt without a majority can use an epoch.
func (w *world) checkTerm(e entry, before uint64) {
	w.t.Helper()
	h := w.holder()
	next := e.Epoch == before+1 || e.Epoch > before && len(w.redis) > 1
	if !next || h.Epoch != e.Epoch || h.LeaderTransitions != int(e.Epoch-1) {
		w.t.Fatalf("%s leads under epoch %d after %d; the lease says %d, with %d transitions",
			e.by.id, e.Epoch, before, h.Epoch, h.LeaderTransitions)
	}
}

// After a crash, the next leader works when the TTL ends with Redis, and some RetryPeriods later with a Lease.
func TestCrashTakeover(t *testing.T) {
	for _, c := range []struct {
		name    string
		by      lockKind
		servers int
	}{
		{"single", byRedis, 1},
		{"Redlock", byRedis, 3},
		{"Lease", byLease, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			const n = 5
			w := newWorld(t, c.servers, short)
			w.startN(3, c.by)
			leader := w.log.leaderAfter(t, 0)
			var killed, expired []time.Duration
			for range n {
				w.awaitListeners(1)
				time.Sleep(2 * short.Retry)
				var at int64
				var left time.Duration
				if c.by == byRedis {
					at, left = crash(w, leader.by)
				} else {
					w.kill(leader.by)
					at = now()
				}
				next := w.log.leaderAfter(t, at)
				killed = append(killed, time.Duration(next.At-at))
				expired = append(expired, time.Duration(next.At-at)-left)
				t.Logf("%s: %v after the SIGKILL, with %v left of the TTL", next.by.id, time.Duration(next.At-at), left)
				leader = next
				w.start(c.by)
			}
			if c.by == byLease {
				times.add(c.name, "SIGKILL of the leader", w.durations, killed)
				return
			}
			lock := string(c.by) + ", " + c.name
			times.add(lock, "SIGKILL of the leader", w.durations, killed)
			times.add(lock, "the end of the TTL that was left after SIGKILL", w.durations, expired)
			// They are sorted. The last one may be late on a busy machine. That a follower is punctual is tested in virtual time.
			if late := expired[n-2]; late > time.Second {
				t.Errorf("takeovers took %v longer than was left of the TTL", expired)
			}
		})
	}
}
