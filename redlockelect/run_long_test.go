//go:build long || !race

package redlockelect

import (
	"testing"
	"time"
)

func TestCutOffLeaderThatExitsIsReplacedOneMarginLaterThanWithALease(t *testing.T) {
	for _, d := range []durations{usual, slow} {
		ours, lease := besideLease(t, d, func(w *world) time.Duration { return w.takeover(w.cutOffLeader()) })
		if ours > lease+d.retry+d.margin() {
			t.Error("the follower is too late")
		}
	}
}

func TestFollowerSendsAsManyRequestsAsWithALease(t *testing.T) {
	ours, lease := besideLease(t, openShift, func(w *world) float64 {
		w.startLeader()
		follower := w.start('b')
		time.Sleep(30 * time.Minute)
		return float64(follower.requests.Load()) / 30
	})
	if ours > lease*1.1 {
		t.Error("the follower sends too many requests a minute")
	}
}

func TestLoopLeadsAgainAsSoonAsWithALease(t *testing.T) {
	ours, _ := besideLease(t, usual, func(w *world) time.Duration {
		first := w.startLeader(loops)
		first.by.lacksAPI.Store(true)
		first.by.toRedis.Cut()
		time.Sleep(time.Minute)
		first.by.lacksAPI.Store(false)
		return w.takeover(first)
	})
	if slowestPoll := usual.retry * 22 / 10; ours > slowestPoll+time.Second {
		t.Error("the loop waits for its own last term")
	}
}
