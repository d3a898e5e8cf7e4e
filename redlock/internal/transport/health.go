package transport

import (
	"math"
	"sync/atomic"
	"time"
)

// health records how a node answers.
type health struct {
	// silentSince is when the node began to owe an answer. It is nil if the node owes none, and the zero Time if the last command failed
	// without an answer.
	silentSince atomic.Pointer[time.Time]

	// slowest is the longest recent round trip, in nanoseconds. Each later round trip halves it.
	slowest atomic.Int64
}

const (
	// lateTimeouts is for how many Timeouts the answer to a command is still read.
	lateTimeouts = 20

	// slowRoundTrips is how many round trips a command to a slow node gets: it may need to ask a Sentinel, a new connection,
	// and the text of its script.
	slowRoundTrips = 5
)

// recordRoundTrip records the end of a batch that was sent at this time.
func (h *health) recordRoundTrip(sent time.Time, err error) {
	slowest := time.Duration(h.slowest.Load() / 2)
	if err == nil || IsReply(err) {
		slowest = max(slowest, time.Since(sent))
	}
	h.slowest.Store(int64(slowest))
}

// AnswerTimeout returns how long a caller should wait for an answer. Only a slow answer makes that time longer than the Timeout: silence
// does not.
func (n *Node) AnswerTimeout() time.Duration {
	slowest := time.Duration(n.health.slowest.Load())
	if slowest < n.Timeout/2 {
		return n.Timeout
	}
	return min(max(slowRoundTrips*slowest, n.Timeout), lateTimeout(n.Timeout))
}

func lateTimeout(timeout time.Duration) time.Duration {
	return min(timeout, math.MaxInt64/(4*lateTimeouts)) * lateTimeouts
}

func (h *health) recordSend() {
	if h.silentSince.Load() == nil {
		now := time.Now()
		h.silentSince.CompareAndSwap(nil, &now)
	}
}

func (h *health) recordResult(isAnswer bool) {
	if isAnswer {
		h.silentSince.Store(nil)
	} else {
		h.silentSince.Store(new(time.Time))
	}
}

// MayAnswerWithin reports whether it is worth waiting that long for the node. It is not if its last command failed without an answer, if
// it has answered nothing for the Timeout, or if its recent answers took longer.
func (n *Node) MayAnswerWithin(limit time.Duration) bool {
	since := n.health.silentSince.Load()
	isDown := since != nil && time.Since(*since) >= n.Timeout
	return !isDown && time.Duration(n.health.slowest.Load()) < limit
}
