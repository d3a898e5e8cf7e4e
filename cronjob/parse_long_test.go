//go:build long || !race

package cronjob_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/ndyakov/go-redlock/cronjob"
)

func TestParsedScheduleAgreesWithAWalkThroughTheMinutes(t *testing.T) {
	for name, days := range map[string][]string{
		"UTC":                 {"2024-02-29", "2027-12-31"},
		"Asia/Kathmandu":      {"2027-04-30"},
		"Europe/Berlin":       {"2027-03-28", "2027-10-31", "2040-12-31"},
		"America/New_York":    {"2027-03-14", "2027-11-07"},
		"Australia/Lord_Howe": {"2024-04-07", "2024-10-06"},
		"America/Santiago":    {"2024-04-07", "2024-09-08"},
		"America/Havana":      {"2024-03-10", "2024-11-03"},
	} {
		zone := mustLoadZone(t, name)
		for _, text := range days {
			day, err := time.Parse(time.DateOnly, text)
			if err != nil {
				t.Fatal(err)
			}
			random := rand.New(rand.NewPCG(1, uint64(day.Unix())))
			for range 20 {
				compareWithWalk(t, random, day.In(zone))
			}
		}
	}
}

// compareWithWalk checks a random schedule in the 24 hours around a time.
func compareWithWalk(t *testing.T, random *rand.Rand, around time.Time) {
	t.Helper()
	naive := randomNaiveSchedule(random)
	schedule, err := cronjob.Parse(naive.text)
	if err != nil {
		if naive.hasDate() {
			t.Error(err)
		}
		return
	}
	from, until := around.Add(-12*time.Hour), around.Add(12*time.Hour)
	for _, tick := range naive.ticks(from, until) {
		between := from.Add(time.Duration(random.Int64N(int64(tick.Sub(from)))))
		for _, at := range []time.Time{from, between, tick.Add(-time.Nanosecond)} {
			if got := schedule.Next(at); !got.Equal(tick) || got.Location() != at.Location() {
				t.Fatalf("%q in %v: the tick after %v is %v, want %v", naive.text, at.Location(), at, got, tick)
			}
		}
		from = tick
	}
	if got := schedule.Next(from); !got.After(until) {
		t.Fatalf("%q in %v: the tick after %v is %v, want one after %v", naive.text, from.Location(), from, got, until)
	}
}

// naiveField is made together with its text, so the test needs no parser.
type naiveField struct {
	text   string
	has    [60]bool
	isOpen bool // an item is * or ?, with no step above 1
}

// randomNaiveField returns a field whose open ranges end at highest. Written numbers go up to highestWritten.
func randomNaiveField(random *rand.Rand, lowest, highest, highestWritten int) naiveField {
	var f naiveField
	var items []string
	for range 1 + random.IntN(2) {
		first := lowest + random.IntN(highestWritten-lowest+1)
		if random.IntN(2) == 0 {
			first = lowest + random.IntN(4) // clocks change in the small hours
		}
		last, step := first, 1
		item := strconv.Itoa(first)
		isStar, isSingle := false, false
		switch random.IntN(4) {
		case 0:
			first, last, isStar = lowest, highest, true
			item = []string{"*", "?"}[random.IntN(2)]
		case 1:
			last += random.IntN(highestWritten - first + 1)
			item += "-" + strconv.Itoa(last)
		default:
			isSingle = true
		}
		if random.IntN(3) == 0 {
			step += random.IntN(highest)
			item += "/" + strconv.Itoa(step)
			if isSingle {
				last = max(first, highest)
			}
		}
		for value := first; value <= last; value += step {
			f.has[value] = true
		}
		f.isOpen = f.isOpen || isStar && step == 1
		items = append(items, item)
	}
	f.text = strings.Join(items, ",")
	return f
}

type naiveSchedule struct {
	text                              string
	minute, hour, day, month, weekday naiveField
}

func randomNaiveSchedule(random *rand.Rand) naiveSchedule {
	// Most schedules must tick on the day that is walked.
	oftenOpen := func(f naiveField) naiveField {
		if random.IntN(2) == 0 {
			return f
		}
		return naiveField{text: "*", has: [60]bool(slices.Repeat([]bool{true}, 60)), isOpen: true}
	}
	s := naiveSchedule{
		minute:  randomNaiveField(random, 0, 59, 59),
		hour:    randomNaiveField(random, 0, 23, 23),
		day:     oftenOpen(randomNaiveField(random, 1, 31, 31)),
		month:   oftenOpen(randomNaiveField(random, 1, 12, 12)),
		weekday: oftenOpen(randomNaiveField(random, 0, 6, 7)),
	}
	s.weekday.has[0] = s.weekday.has[0] || s.weekday.has[7]
	s.text = strings.Join([]string{s.minute.text, s.hour.text, s.day.text, s.month.text, s.weekday.text}, " ")
	return s
}

func (s *naiveSchedule) matchesDate(date time.Time) bool {
	hasDay, hasWeekday := s.day.has[date.Day()], s.weekday.has[date.Weekday()]
	if s.day.isOpen || s.weekday.isOpen {
		return s.month.has[date.Month()] && hasDay && hasWeekday
	}
	return s.month.has[date.Month()] && (hasDay || hasWeekday)
}

func (s *naiveSchedule) matches(clock time.Time) bool {
	return s.minute.has[clock.Minute()] && s.hour.has[clock.Hour()] && s.matchesDate(clock)
}

func (s *naiveSchedule) hasDate() bool {
	for day := 1; day <= 366; day++ {
		if s.matchesDate(time.Date(2024, time.January, day, 0, 0, 0, 0, time.UTC)) {
			return true
		}
	}
	return false
}

// ticks looks at the clock once a minute. A fixed time ticks when the clock has reached it for the first time.
func (s *naiveSchedule) ticks(after, until time.Time) (ticks []time.Time) {
	clockAt := func(t time.Time) time.Time {
		_, offset := t.Zone()
		return t.UTC().Add(time.Duration(offset) * time.Second)
	}
	isFixed := !strings.ContainsAny(s.minute.text+s.hour.text, "*?") && slices.Contains(s.hour.has[:24], false)
	reached := clockAt(after)
	for now := after.Add(time.Minute); !now.After(until); now = now.Add(time.Minute) {
		clock := clockAt(now)
		isDue := !isFixed && s.matches(clock)
		for isFixed && reached.Before(clock) {
			reached = reached.Add(time.Minute)
			isDue = isDue || s.matches(reached)
		}
		if isDue {
			ticks = append(ticks, now)
		}
	}
	return ticks
}
