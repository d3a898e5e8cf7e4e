package election

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// A full Redis 8.8 refuses SUBSCRIBE.
func TestFollowerPollsWhileSubscribeIsRefusedAndSubscribesAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		redis, _ := bubble.Redis(t)
		h := newHistory()
		leader := newCandidate(t, h, redis, "leader").run()
		time.Sleep(time.Second)
		var isFull atomic.Bool
		var scripts, refusals atomic.Int32
		redis.Server().SetPreHook(func(peer *server.Peer, command string, _ ...string) (isAnswered bool) {
			switch {
			case command == "EVALSHA":
				scripts.Add(1)
			case command == "SUBSCRIBE" && isFull.Load():
				refusals.Add(1)
				peer.WriteError("OOM command not allowed when used memory > 'maxmemory'.")
				return true
			}
			return false
		})
		scriptsInAMinute := func() int32 {
			scripts.Store(0)
			time.Sleep(time.Minute)
			return scripts.Load()
		}
		renewals := scriptsInAMinute()

		isFull.Store(true)
		follower := newCandidate(t, h, redis, "follower").run()
		if polls := scriptsInAMinute() - renewals; polls < 28 || polls > 48 || refusals.Load() > 10 {
			t.Errorf("in a minute the follower polled %d times and subscribed %d times, want a poll per RetryPeriod", polls, refusals.Load())
		}

		isFull.Store(false)
		time.Sleep(90 * time.Second) // This is the longest pause between two attempts to subscribe.
		if polls := scriptsInAMinute() - renewals; polls > 6 {
			t.Errorf("the follower still reads the lease %d times a minute", polls)
		}
		leader.end()
		time.Sleep(10 * time.Millisecond)
		if !follower.IsLeader() {
			t.Errorf("the release has not woken the follower: %v", h)
		}
	})
}
