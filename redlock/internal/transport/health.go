package transport

import (
	"sync/atomic"
	"time"
)

// health records since when a node owes an answer: nil if it owes none, and the zero Time if its last command failed.
type health struct{ silentSince atomic.Pointer[time.Time] }

func (h *health) noteSend() {
	if h.silentSince.Load() == nil {
		now := time.Now()
		h.silentSince.CompareAndSwap(nil, &now)
	}
}

func (h *health) noteResult(isAnswer bool) {
	if isAnswer {
		h.silentSince.Store(nil)
	} else {
		h.silentSince.Store(new(time.Time))
	}
}

// IsDown reports whether the last command failed without an answer, or the node has answered nothing for the Timeout.
func (n *Node) IsDown() bool {
	since := n.health.silentSince.Load()
	return since != nil && time.Since(*since) >= n.Timeout
}
