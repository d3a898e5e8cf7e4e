package cronjob

import (
	"math/bits"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// calendar is the Schedule of five fields or a macro. The library loses and doubles ticks in a zone with daylight saving time, so calendar
// asks it only for readings. A reading is what a wall clock shows, held as a Time in UTC. calendar converts readings to instants.
type calendar struct {
	text     string
	readings *cron.SpecSchedule
	// monthEnds has the times on all days that can end a month. It is nil without the day L.
	monthEnds *cron.SpecSchedule
	// followsClock means that a skipped reading has no tick, and that a repeated reading has two ticks.
	followsClock bool
}

// newCalendar gives the library the standard form of text, which must have neither a zone nor @every.
func newCalendar(text, standard string) (calendar, error) {
	schedule, err := cron.ParseStandard(standard)
	if err != nil {
		return calendar{}, err
	}
	readings := schedule.(*cron.SpecSchedule)
	readings.Location = time.UTC
	hasAllHours := bits.TrailingZeros64(^readings.Hour) == 24
	return calendar{text: text, readings: readings, followsClock: hasAllHours}, nil
}

// monthEndsOf returns the times and months of readings, on the days from 28 to 31.
func monthEndsOf(readings *cron.SpecSchedule) *cron.SpecSchedule {
	days, _ := cron.ParseStandard("0 0 28-31 * *") // This text is valid.
	ends := days.(*cron.SpecSchedule)
	ends.Minute, ends.Hour, ends.Month, ends.Location = readings.Minute, readings.Hour, readings.Month, time.UTC
	return ends
}

// String returns the text that Parse got.
func (c calendar) String() string { return c.text }

// Next implements Schedule.
func (c calendar) Next(t time.Time) time.Time {
	zone := t.Location()
	// If the clock is about to go back, readings that have passed come again.
	setBack := max(0, utcOffset(t, zone)-utcOffset(t.Add(clockChangeReach), zone))
	from := t.UTC().Add(utcOffset(t.Add(setBack), zone))
	// The search needs a limit, because a zone could skip every reading of a schedule.
	limit := from.AddDate(100, 0, 0)

	var repeat time.Time // repeat is the earliest tick after t at which the clock shows a reading for the second time.
	for reading := c.nextReading(from); !reading.IsZero() && reading.Before(limit); reading = c.nextReading(reading) {
		first, last, isSkipped := instantsOf(reading, zone)
		switch {
		case isSkipped && c.followsClock:
			continue
		case first.After(t) && !repeat.IsZero() && repeat.Before(first):
			return repeat
		case first.After(t):
			return first
		case last.After(t) && c.followsClock && repeat.IsZero():
			repeat = last
		}
	}
	return repeat
}

func (c calendar) nextReading(after time.Time) time.Time {
	next := c.readings.Next(after)
	if c.monthEnds != nil {
		return runs.Earliest(next, c.nextOnLastDay(after))
	}
	if next.IsZero() { // The library gives up after five years, but there are eight between the leap days around 2100.
		return c.readings.Next(after.AddDate(4, 0, 0))
	}
	return next
}

// nextOnLastDay returns the next reading on the last day of a month.
func (c calendar) nextOnLastDay(after time.Time) time.Time {
	const day = 24 * time.Hour
	next := c.monthEnds.Next(after)
	for !next.IsZero() && next.Add(day).Day() != 1 {
		next = c.monthEnds.Next(next.Truncate(day).Add(day - time.Second))
	}
	return next
}

// clockChangeReach is more than any offset from UTC, and less than half the time between two changes of a zone's clocks.
const clockChangeReach = 24 * time.Hour

// instantsOf returns the first and the last time at which the clocks of a zone show a reading. If the clocks skip the reading, both results
// are the time of the jump. time.Date is of no use here, because it does not define which instant it picks.
func instantsOf(reading time.Time, zone *time.Location) (first, last time.Time, isSkipped bool) {
	oldOffset := utcOffset(reading.Add(-clockChangeReach), zone)
	newOffset := utcOffset(reading.Add(clockChangeReach), zone)
	byOld := reading.Add(-oldOffset).In(zone)
	byNew := reading.Add(-newOffset).In(zone)

	switch isOld, isNew := utcOffset(byOld, zone) == oldOffset, utcOffset(byNew, zone) == newOffset; {
	case isOld && isNew:
		return byOld, byNew, false
	case isOld:
		return byOld, byOld, false
	case isNew:
		return byNew, byNew, false
	default:
		_, jump := byNew.ZoneBounds()
		return jump, jump, true
	}
}

func utcOffset(t time.Time, zone *time.Location) time.Duration {
	_, seconds := t.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}
