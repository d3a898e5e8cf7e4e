//go:build envtest

package baddays

import (
	"math/rand/v2"
	"time"
)

// The defaults of controller-runtime, and that of MaxAPIOutage. Every time in a row is meant for these.
const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
	maxAPIOutage  = 8 * leaseDuration
)

// The times of package apiwait do not follow the durations of an election, so no pace shortens them.
const (
	noticeTime    = 4500 * time.Millisecond // Check fails this long after a silent cut, at the latest.
	reconnectTime = 12 * time.Second        // A probe is sent within 2 s, and its connection is closed after 10 s without an answer.
)

const settleTime = 5 * time.Second // in which a new follower reads the leader twice

// pace says how fast the rows run. The durations of the election, the faults and the kubelet all keep their proportions.
type pace struct {
	leaseDuration time.Duration // whole seconds, as on a Lease
	handovers     int           // of which a row takes the median
	copies        int           // A row with isMedian runs this many cells of each column side by side.
}

var (
	defaultPace = pace{leaseDuration: leaseDuration, handovers: 15, copies: 5}
	shortPace   = pace{leaseDuration: 6 * time.Second, handovers: 5, copies: 1}
)

// in returns the pace of a stage. The traps are set for the fixed times of apiwait and kube-apiserver, so they are never shortened.
func (p pace) in(s stage) pace {
	if s == traps {
		return defaultPace
	}
	return p
}

// scale returns what d is at this pace.
func (p pace) scale(d time.Duration) time.Duration {
	return d * (p.leaseDuration / time.Second) / (leaseDuration / time.Second)
}

func (p pace) wait(d time.Duration) { time.Sleep(p.scale(d)) }

// pass waits for an outage or its aftermath, which a quick try shortens.
func (p pace) pass(d time.Duration) { p.passSince(time.Now(), d) }

func (p pace) passSince(from time.Time, d time.Duration) {
	time.Sleep(time.Until(from.Add(p.outage(d))))
}

func (p pace) outage(d time.Duration) time.Duration {
	if *longestOutage > 0 {
		d = min(d, *longestOutage)
	}
	return p.scale(d)
}

// settle gives the follower time. The random part keeps events from always meeting the same moment between two renewals.
func (p pace) settle() { p.wait(settleTime + rand.N(retryPeriod)) }
