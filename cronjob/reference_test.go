//go:build long || !race

package cronjob

import "time"

// grid is a schedule that ticks in some of the slots of a day.
type grid struct{ every, phase int }

const slot = 5 * time.Minute

func (g grid) has(t time.Time) bool { return int(t.Unix()/int64(slot.Seconds()))%g.every == g.phase }

func (g grid) Next(t time.Time) time.Time {
	tick := t.Truncate(slot).Add(slot)
	for !g.has(tick) {
		tick = tick.Add(slot)
	}
	return tick
}

const referenceDeadline = 13 * time.Minute

// reference is a scheduler as naive as can be. It is one process with a right clock, and sees each tick and each change as it happens.
type reference struct {
	schedule                               grid
	isSuspendedByField, isSuspendedByAsker bool
	isAway                                 bool // no replica runs, or none reaches Redis
	isRunning                              bool
	runsAreLong                            bool // those that begin now last until the test ends them

	waiting, trigger time.Time

	ran    []time.Time
	missed int
	// mayBeMissed counts the ticks that were waiting when a suspension began of which no replica could hear.
	mayBeMissed int
}

func (r *reference) isSuspended() bool { return r.isSuspendedByField || r.isSuspendedByAsker }

// beginSlot is called at the start of each slot.
func (r *reference) beginSlot(now time.Time) {
	if r.schedule.has(now) && !r.isSuspended() {
		if !r.waiting.IsZero() {
			r.missed++
		}
		r.waiting = now
	}
	r.settle(now)
}

// settle is called after each change.
func (r *reference) settle(now time.Time) {
	if r.isSuspended() && !r.waiting.IsZero() {
		if r.waiting = (time.Time{}); r.isAway {
			r.mayBeMissed++
		}
	}
	for !r.isAway && !r.isRunning {
		if !r.waiting.IsZero() && now.Sub(r.waiting) > referenceDeadline {
			r.missed, r.waiting = r.missed+1, time.Time{}
		}
		switch {
		case !r.trigger.IsZero() && (r.waiting.IsZero() || r.trigger.Before(r.waiting)):
			r.ran, r.trigger = append(r.ran, r.trigger), time.Time{}
		case !r.waiting.IsZero():
			r.ran, r.waiting = append(r.ran, r.waiting), time.Time{}
		default:
			return
		}
		r.isRunning = r.runsAreLong
	}
}
