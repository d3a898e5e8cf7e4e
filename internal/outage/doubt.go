package outage

import "time"

// Patience is how much longer a follower in Doubt waits before it replaces a leader. A leader that
// only shares the follower's trouble has a success in that time.
const Patience = 25 * time.Second

// Each incident causes doubt for doubtPerIncident, and these times add up to maxDoubt.
const doubtPerIncident, maxDoubt = time.Minute, 5 * time.Minute

// loneReadDoubt replaces doubtPerIncident for one bad read, unless more trouble follows.
const loneReadDoubt = 15 * time.Second

// Doubt is a follower's memory of its own requests that went badly. While it lasts, the follower
// cannot tell the leader's failures from a fault that all replicas share.
//
// It reads no clock. The zero value has no doubt.
type Doubt struct {
	left      time.Duration
	wentBadly bool // The last request did.
	isLone    bool // All of left comes from one read.
}

// Lasts reports whether a request went badly not long ago.
func (d *Doubt) Lasts() bool {
	if d.isLone {
		return doubtPerIncident-d.left < loneReadDoubt
	}
	return d.left > 0
}

// Pass records that time has passed.
func (d *Doubt) Pass(passed time.Duration) { d.left = max(d.left-passed, 0) }

// Record takes the result of a request. Bad results in a row are one incident.
func (d *Doubt) Record(wentWell bool) {
	switch {
	case wentWell:
	case d.wentBadly:
		d.left = max(d.left, doubtPerIncident)
	default:
		d.addIncident()
	}
	d.wentBadly = !wentWell
	d.isLone = d.isLone && wentWell
}

// RecordRead is Record for a request that is sent so often that one bad result shows no overload.
func (d *Doubt) RecordRead(wentWell bool) {
	isFirst := !wentWell && d.left == 0
	d.Record(wentWell)
	d.isLone = d.isLone || isFirst
}

// Prolong records a sign that the trouble goes on. Without a doubt, such a sign causes none.
func (d *Doubt) Prolong() {
	if d.left > 0 {
		d.isLone = false
		d.addIncident()
	}
}

func (d *Doubt) addIncident() { d.left = min(d.left+doubtPerIncident, maxDoubt) }
