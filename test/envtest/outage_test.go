//go:build envtest

package envtest

import (
	"testing"
	"time"
)

// The default durations leave a busy machine 8 s for each renewal.
func TestOrLeaseKeepsItsTermThroughOneOutageAfterTheOther(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, full)
	leader, follower := w.startTwo()

	w.redis[0].Kill()
	time.Sleep(full.longOutage())
	w.redis[0].RestartEmpty()
	w.checkSameTerm(leader, follower)

	follower.toAPI.Refuse()
	leader.toAPI.Refuse()
	time.Sleep(full.longOutage())
	w.awaitMissing(leader.pod, "lease", 1)
	w.awaitMissing(leader.pod, "redis", 0)
	leader.toAPI.Accept()
	follower.toAPI.Accept()
	w.checkSameTerm(leader, follower)
}
