package orlease

import (
	"slices"
	"time"
)

// This file says what OrLease may cost beyond a Lease. If a leader with a marked Lease dies or is cut off, and no follower of ours
// reaches the marked server, the next leader waits for the grace. A flush at that time may cost one more LeaseDuration,
// and the grace if no follower has seen the term in Redis: a new one cannot tell an empty database from another one.

const (
	// unmarkTime is how long a leader may keep the mark on its Lease after Redis has failed it.
	unmarkTime = 5 * time.Second

	// slowestPoll is the longest pause of client-go's follower. It may come twice: before the follower sees the last renewal, and
	// after the Lease has expired.
	slowestPoll = retryPeriod * 22 / 10
)

// endOfPrice returns until when the price explains a gap, or 0 if there is no price to pay.
func (h *history) endOfPrice(cluster int, gap span) time.Duration {
	holder, last := h.markedHolder(cluster, gap)
	if holder == nil {
		return 0
	}
	// A leader that stops in order and reaches the API server takes its mark back.
	lastMoments := span{last.at - unmarkTime, max(last.at, holder.runs.to)}
	if holder.endedBy != kill && !h.hadAPIFault(holder.index, lastMoments) {
		return 0
	}
	troubles := h.redisTroubles(holder, last, gap)
	afterGrace := h.lastDisturbance(cluster, gap) + grace + 2*slowestPoll
	if removal := h.nextChange(cluster, last); removal.holder == holder.name { // A slow write has removed the mark during the gap.
		afterGrace = removal.at + removal.duration + margin
	}
	if h.dependsOnStockPod(holder, gap) {
		return afterGrace
	}
	var end time.Duration
	for _, s := range troubles {
		switch {
		case s.kind.replacesServer() || s.kind.isHarm():
			return afterGrace
		case s.kind == redisFlush && len(h.steadyFollowers(holder, gap)) == 0:
			return afterGrace
		case s.kind == redisFlush:
			end = max(end, max(s.to, h.lastDisturbance(cluster, gap))+2*leaseDuration+margin)
		default: // the marked server is back, and its lease may have been renewed until then
			end = max(end, max(s.to, h.lastDisturbance(cluster, gap))+leaseDuration+margin)
		}
	}
	return min(end, afterGrace)
}

// markedHolder returns the process whose marked Lease has stood in a gap, and its last marked write; or nil.
func (h *history) markedHolder(cluster int, gap span) (holder *life, last write) {
	for _, l := range h.lives {
		if l.cluster != cluster || l.works.from >= gap.to && l.works.from != never {
			continue
		}
		own := slices.DeleteFunc(slices.Clone(h.writes[cluster]), func(w write) bool { return w.by != l.name || !w.isMarked() })
		if len(own) == 0 {
			continue
		}
		if w := own[len(own)-1]; w.at < gap.to && h.nextChange(cluster, w).at > gap.from {
			holder, last = l, w
		}
	}
	return holder, last
}

// nextChange returns the first write after a marked one that has another holder or no mark. Its time is never if there is none.
func (h *history) nextChange(cluster int, w write) write {
	for _, next := range h.writes[cluster] {
		if next.at > w.at && (next.holder != w.holder || !next.isMarked()) {
			return next
		}
	}
	return write{at: never}
}

// redisTroubles returns the faults that may have kept the followers from the marked server.
func (h *history) redisTroubles(holder *life, last write, gap span) []strike {
	return h.strikesIn(span{last.sent - unmarkTime, gap.to}, func(s strike) bool {
		isMinority := s.spared > h.plan.nodes/2
		switch {
		case !s.kind.isOfRedis() || isMinority || h.hadTimeToUnmark(holder, s):
			return false
		case s.kind.replacesServer() || s.kind == redisFlush || s.kind.isHarm():
			return true
		default: // a fault of some links
			isSpared := func(l *life) bool { return !s.hits(l.index) }
			return s.touches(gap) && !slices.ContainsFunc(h.steadyFollowers(holder, gap), isSpared)
		}
	})
}

// hadTimeToUnmark reports whether the holder has had the time and the means to notice a fault, and to take its mark back.
func (h *history) hadTimeToUnmark(holder *life, s strike) bool {
	isEvident := s.hits(holder.index) && (s.kind == redisAway || s.kind == redisSilent || s.kind == redisRestart || s.kind == redisRefuses)
	toNotice := span{s.from, s.from + unmarkTime}
	return isEvident && toNotice.to <= min(s.to, holder.works.to) && !h.hadAPIFault(holder.index, toNotice)
}

// dependsOnStockPod reports whether the follower that a Lease would have elected may be a stock Pod, which waits for the grace.
func (h *history) dependsOnStockPod(holder *life, gap span) bool {
	isStock := func(p pod) bool { return p.stock && p.cluster == holder.cluster }
	return slices.ContainsFunc(h.plan.pods, isStock) && len(h.steadyFollowers(holder, gap)) == 0
}

// steadyFollowers returns the processes of ours that have run through the whole gap, and have reached the API server.
func (h *history) steadyFollowers(holder *life, gap span) (followers []*life) {
	for _, l := range h.lives {
		isFollower := l != holder && !l.stock && l.cluster == holder.cluster
		if isFollower && l.runs.from <= gap.from && l.runs.to >= gap.to && !h.hadAPIFault(l.index, gap) {
			followers = append(followers, l)
		}
	}
	return followers
}

// lastDisturbance returns the moment of a gap from which the followers can count: they run, the API server answers them, and the
// Lease does not change.
func (h *history) lastDisturbance(cluster int, gap span) time.Duration {
	last := gap.from
	for _, s := range h.strikesIn(gap, func(s strike) bool { return !s.kind.isOfRedis() && cluster == 0 }) {
		last = max(last, s.to+s.request+s.answer)
	}
	for _, l := range h.lives {
		if l.cluster == cluster && gap.covers(l.runs.from) {
			last = max(last, l.runs.from)
		}
	}
	return last
}
