package transport

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// health records how a node answers.
type health struct {
	// slowest is the longest recent round trip, in nanoseconds. Each later round trip halves it.
	slowest atomic.Int64

	// latest is the last round trip, in nanoseconds.
	latest atomic.Int64

	mu        sync.Mutex
	batches   int       // So many are in flight.
	owedSince time.Time // Batches have been in flight without an answer since this time, if any.
	resultAt  time.Time
	hasFailed bool // The last result was no answer.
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
	slowest, took := time.Duration(h.slowest.Load()/2), time.Since(sent)
	if err == nil || IsReply(err) {
		slowest = max(slowest, took)
	}
	h.latest.Store(int64(took))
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
	h.mu.Lock()
	defer h.mu.Unlock()
	h.batches++
	if h.owedSince.IsZero() {
		h.owedSince = time.Now()
	}
}

func (h *health) recordEndOfBatch() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.batches--; h.batches == 0 {
		h.owedSince = time.Time{}
	}
}

func (h *health) recordResult(isAnswer bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.resultAt, h.hasFailed = time.Now(), !isAnswer
	if isAnswer {
		h.owedSince = time.Time{}
	}
}

// owesFor reports whether the node has owed an answer for d. The caller holds h.mu.
func (h *health) owesFor(d time.Duration) bool {
	return !h.owedSince.IsZero() && time.Since(h.owedSince) >= d
}

// MayAnswerWithin reports whether it is worth waiting that long for the node. It is not if its last command failed without an answer, if
// it has answered nothing for the Timeout, or if its recent answers took longer.
func (n *Node) MayAnswerWithin(limit time.Duration) bool {
	h := &n.health
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.hasFailed && !h.owesFor(n.Timeout) && time.Duration(h.slowest.Load()) < limit
}

// IsSilent reports whether the node is failing to answer within limit right now. Unlike
// MayAnswerWithin, it ignores old results, because the node may have recovered since.
func (n *Node) IsSilent(limit time.Duration) bool {
	h := &n.health
	h.mu.Lock()
	defer h.mu.Unlock()
	wentBadly := h.hasFailed || time.Duration(h.latest.Load()) >= limit
	return h.owesFor(limit) || wentBadly && time.Since(h.resultAt) < n.Timeout
}
