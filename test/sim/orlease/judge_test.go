package orlease

import (
	"fmt"
	"time"
)

// judgeTerms returns the violations that need no control.
func (h *history) judgeTerms() (found []string) {
	for cluster := range clusters {
		found = append(found, h.judgeExclusion(cluster)...)
		found = append(found, h.judgeEpochs(cluster)...)
		found = append(found, h.judgeExits(cluster)...)
	}
	return found
}

func (h *history) judgeExclusion(cluster int) (found []string) {
	terms := h.termsIn(cluster)
	for i, earlier := range terms {
		for _, later := range terms[i+1:] {
			both := h.protectedWork(earlier).overlap(h.protectedWork(later))
			if both.length() > 0 && !(earlier.stock && later.stock) {
				found = append(found, fmt.Sprintf("two leaders: %s and %s work %v", earlier.name, later.name, both))
			}
		}
	}
	return found
}

// protectedWork returns the part of a term in which nobody else may work. That is all of it, but for two faults of client-go. A stock
// Pod works on after its Lease has ended, when answers are slow. And when it gives up, it releases the Lease whoever holds it by then.
func (h *history) protectedWork(l *life) span {
	work := l.works
	work.to = min(work.to, h.releasedByStockPod(l))
	if l.stock {
		var renewed time.Duration
		for _, w := range h.writes[l.cluster] {
			if w.by == l.name && w.holder == l.name {
				renewed = w.at
			}
		}
		work.to = min(work.to, renewed+leaseDuration)
	}
	return work
}

// releasedByStockPod returns when a stock Pod has released the Lease while that named l, or never.
func (h *history) releasedByStockPod(l *life) time.Duration {
	var last write
	for _, w := range h.writes[l.cluster] {
		if last.holder == l.name && w.holder == "" && h.isStock(w.by) {
			return w.at
		}
		last = w
	}
	return never
}

func (h *history) isStock(name string) bool {
	for _, l := range h.lives {
		if l.name == name {
			return l.stock
		}
	}
	return false
}

func (h *history) judgeEpochs(cluster int) (found []string) {
	var last uint64
	for _, t := range h.termsIn(cluster) {
		if !t.stock && t.epoch <= last {
			found = append(found, fmt.Sprintf("epochs do not grow: %s has %d after %d", t.name, t.epoch, last))
		}
		if t.epoch > 1<<53 {
			found = append(found, fmt.Sprintf("a spoilt epoch: %s has %d", t.name, t.epoch))
		}
		last = max(last, t.epoch)
	}
	return found
}

// judgeExits finds terms that Redis has ended. The gaps do not show those if the next leader follows at once.
func (h *history) judgeExits(cluster int) (found []string) {
	for _, t := range h.termsIn(cluster) {
		end := t.works.to
		wasTold := t.endedBy != "" && t.runs.to <= end
		hadReason := h.hadAPIFault(t.index, span{end - leaseDuration, end}) || h.releasedByStockPod(t) <= end
		if !t.stock && !wasTold && !hadReason {
			found = append(found, fmt.Sprintf("needless exit: %s stops at %.3fs, though the API server answers it: %v", t.name, end.Seconds(), t.cause))
		}
	}
	return found
}
