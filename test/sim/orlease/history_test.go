package orlease

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// history is what has happened in one run. All times count from its beginning.
type history struct {
	plan     plan
	lives    []*life // in the order of their start
	terms    []*life // those that have led, in the order of their terms
	strikes  []strike
	writes   [clusters][]write
	end      time.Duration
	timeline []event
}

// event is a line of the timeline.
type event struct {
	at   time.Duration
	text string
}

// String returns the plan and the timeline.
func (h *history) String() string {
	var s strings.Builder
	s.WriteString(h.plan.String())
	for _, e := range slices.SortedStableFunc(slices.Values(h.timeline), func(a, b event) int { return cmp.Compare(a.at, b.at) }) {
		fmt.Fprintf(&s, "%11.6f  %s\n", e.at.Seconds(), e.text)
	}
	return s.String()
}

// never is the time of what has not happened.
const never time.Duration = math.MaxInt64 / 2

// span is a time from one moment until just before another.
type span struct{ from, to time.Duration }

func (s span) length() time.Duration       { return s.to - s.from }
func (s span) covers(t time.Duration) bool { return s.from <= t && t < s.to }
func (s span) overlap(o span) span         { return span{max(s.from, o.from), min(s.to, o.to)} }

// touches reports whether the spans have a moment in common, their ends included.
func (s span) touches(o span) bool { return s.overlap(o).length() >= 0 }

func (s span) String() string {
	return fmt.Sprintf("for %.3fs from %.3fs", s.length().Seconds(), s.from.Seconds())
}

// life is the record of one process. It leads once at most.
type life struct {
	pod
	index   int // of the Pod
	count   int // of the processes of its Pod before it
	name    string
	runs    span // until it exits, or gets a signal
	works   span // from never if it has not led
	epoch   uint64
	endedBy kind  // sigterm, kill, or nothing
	cause   error // of the end of its work

	requests int // to the API server
}

// strike is one occurrence of a fault.
type strike struct {
	fault
	span
	round int // of a fault that repeats
	pods  []int
}

func (s strike) hits(pod int) bool { return slices.Contains(s.pods, pod) }

// write is one version of a Lease.
type write struct {
	sent, at   time.Duration
	by, holder string
	duration   time.Duration
}

// isMarked reports whether the holder may live on Redis. The duration shows that, whatever the name of the mark is.
func (w write) isMarked() bool { return w.holder != "" && w.duration > leaseDuration }

// termsIn returns the lives that have led a cluster.
func (h *history) termsIn(cluster int) []*life {
	return slices.DeleteFunc(slices.Clone(h.terms), func(l *life) bool { return l.cluster != cluster })
}

// strikesIn returns the strikes that touch a span and match.
func (h *history) strikesIn(s span, match func(strike) bool) []strike {
	return slices.DeleteFunc(slices.Clone(h.strikes), func(st strike) bool { return !st.touches(s) || !match(st) })
}

// hadAPIFault reports whether a Pod's link to the API server had a fault in a span.
func (h *history) hadAPIFault(pod int, s span) bool {
	return len(h.strikesIn(s, func(st strike) bool { return st.kind.isOfAPI() && st.hits(pod) })) > 0
}

// gaps returns the times in which nobody works in a cluster. The first begins when the first Pod joins.
func (h *history) gaps(cluster int) []span {
	first := slices.IndexFunc(h.lives, func(l *life) bool { return l.cluster == cluster })
	if first < 0 {
		return nil
	}
	var gaps []span
	idleSince := h.lives[first].runs.from
	for _, t := range h.termsIn(cluster) {
		if t.works.from > idleSince {
			gaps = append(gaps, span{idleSince, t.works.from})
		}
		idleSince = max(idleSince, t.works.to)
	}
	if idleSince < h.end {
		gaps = append(gaps, span{idleSince, h.end})
	}
	return gaps
}

// longestGap returns the longest gap of a cluster that touches a span.
func (h *history) longestGap(cluster int, near span) (longest time.Duration) {
	for _, gap := range h.gaps(cluster) {
		if gap.touches(near) {
			longest = max(longest, gap.length())
		}
	}
	return longest
}
