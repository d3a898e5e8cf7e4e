package cronjob_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/ndyakov/go-redlock/cronjob"
)

// refusedSchedules has a part of the error for each text.
var refusedSchedules = map[string]string{
	"":                             "it is empty",
	" \t\n":                        "it is empty",
	"daily":                        "it has 1 field: give five",
	"* * * *":                      "it has 4 fields",
	"0 9, 17 * * *":                "it has 6 fields: give five (minute, hour, day of month, month, day of week), without spaces in a list",
	"0 12 * * ? *":                 "it has 6 fields",
	"0 0 1 1 * 2030":               "it has 6 fields",
	"0 0 12 * * ? 2030":            "it has 7 fields",
	"TZ=UTC":                       "Job.TimeZone",
	"TZ=UTC 0 3 * *":               "Job.TimeZone",
	"CRON_TZ=Europe/Berlin @daily": "Job.TimeZone",
	"0 9, 17 * *":                  `in the hour, the list "9," has an empty item`,
	"0,,30 * * * *":                "has an empty item",
	", * * * *":                    "has an empty item",
	"60 * * * *":                   `in the minute, "60" is not one of its values or a range of them: give numbers from 0 to 59`,
	"0 24 * * *":                   `in the hour, "24" is not`,
	"0 0 0 * *":                    `in the day of month, "0" is not`,
	"0 0 1-32 * *":                 `in the day of month, "1-32" is not`,
	"0 0 * 13 *":                   "give numbers from 1 to 12, or names from jan to dec",
	"0 0 * * 8":                    "give numbers from 0 to 7, or names from sun to sat",
	"0 0 * * monday":               `"monday" is not`,
	"0 0 * mon *":                  `in the month, "mon" is not`,
	"-5 * * * *":                   `"-5" is not`,
	"+5 * * * *":                   `"+5" is not`,
	"5- * * * *":                   `"5-" is not`,
	"*-5 * * * *":                  `"*-5" is not`,
	"1-2-3 * * * *":                `"1-2-3" is not`,
	"99999999999999999999 * * * *": "is not one of its values",
	"\xff * * * *":                 `"\xff" is not`,
	"0 0 L-3 * *":                  `"L-3" is not one of its values or a range of them: give numbers from 1 to 31, or just L`,
	"0 0 LW * *":                   `"LW" is not`,
	"0 0 L/2 * *":                  `"L" is not`,
	"0 0 25-L * *":                 `"25-L" is not`,
	"0 0 * * L":                    `in the day of week, "L" is not`,
	"0 L * * *":                    `in the hour, "L" is not`,
	"0 0 15W * *":                  `"15W" is not`,
	"0 0 * * 5L":                   `"5L" is not`,
	"0 0 * * fri#3":                `"fri#3" is not`,
	"H * * * *":                    `"H" is not`,
	"0 22-2 * * *":                 `the range "22-2" runs backwards: give the list "22,23,0,1,2"`,
	"0 22-4/3 * * *":               `give the list "22,1,4"`,
	"0 0 30-2 * *":                 `give the list "30,31,1,2"`,
	"0 0 * nov-feb *":              `give the list "nov,dec,jan,feb"`,
	"0 0 * * sat-sun":              `give the list "sat,sun"`,
	"0 0 * * 7-1":                  `give the list "sun,mon"`,
	"*/0 * * * *":                  `"*/0" has no valid step`,
	"*/ * * * *":                   "has no valid step",
	"*/-1 * * * *":                 "has no valid step",
	"*/2/3 * * * *":                "has no valid step",
	"0 0 * * 1-7/9999999999":       "has no valid step",
	"0 0 31 2 *":                   "set Suspend, and use Trigger",
	"0 3 31 4,6 *":                 "it never ticks",
	"0 0 30,31 feb ?":              "it never ticks",
	"@":                            "not a known macro",
	"@reboot":                      "not a known macro",
	"@DAILY":                       "not a known macro",
	"@daily 02:30":                 "not a known macro",
	"@every5m":                     "not a known macro",
	"@every":                       `"" is not an interval`,
	"@every 1d":                    `"1d" is not an interval`,
	"@every 1h 30m":                `"1h 30m" is not an interval`,
	"@every 9999999h":              "is not an interval",
	"@every -5m":                   "the interval is -5m0s: give at least 1s",
	"@every 0":                     "give at least 1s",
	"@every 999ms":                 "give at least 1s",
}

func TestParseRefusesWithTheCause(t *testing.T) {
	for text, want := range refusedSchedules {
		schedule, err := cronjob.Parse(text)
		if schedule != nil || err == nil {
			t.Errorf("%q gives %v and the error %v", text, schedule, err)
			continue
		}
		if got := err.Error(); !strings.HasPrefix(got, fmt.Sprintf("cronjob: schedule %q: ", text)) || !strings.Contains(got, want) {
			t.Errorf("the error is %s, want the text and %s", got, want)
		}
	}
}

func TestParseReturnsEveryForAnInterval(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"@every 90m":      90 * time.Minute,
		"@every 1s":       time.Second,
		" @every\t1.5s\n": 1500 * time.Millisecond,
	} {
		if got := mustParse(t, text); got != cronjob.Every(want) {
			t.Errorf("%q gives %T(%[2]v), want Every(%v)", text, got, want)
		}
	}
}

func TestParsedSchedulePrintsItsText(t *testing.T) {
	for _, text := range []string{"@daily", "0  9 * JAN 5-7"} {
		if got := fmt.Sprint(mustParse(t, text)); got != text {
			t.Errorf("%q prints as %q", text, got)
		}
	}
}

func TestParsedScheduleTicksOnItsDays(t *testing.T) {
	friday := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"@yearly":           "Sat 1 Jan 00:00, Mon 1 Jan 00:00",
		"@annually":         "Sat 1 Jan 00:00, Mon 1 Jan 00:00",
		"@monthly":          "Mon 1 Feb 00:00, Mon 1 Mar 00:00",
		"@weekly":           "Sun 3 Jan 00:00, Sun 10 Jan 00:00",
		"@daily":            "Sat 2 Jan 00:00, Sun 3 Jan 00:00",
		" @midnight\n":      "Sat 2 Jan 00:00, Sun 3 Jan 00:00",
		"@hourly":           "Fri 1 Jan 01:00, Fri 1 Jan 02:00",
		"0 9,17 ? * ?":      "Fri 1 Jan 09:00, Fri 1 Jan 17:00, Sat 2 Jan 09:00",
		"*/90 * * * *":      "Fri 1 Jan 01:00, Fri 1 Jan 02:00",
		"0 0 * Feb-MAR sun": "Sun 7 Feb 00:00, Sun 14 Feb 00:00",
		"0 0 * * 7":         "Sun 3 Jan 00:00, Sun 10 Jan 00:00",
		"0 0 * * 5-7":       "Sat 2 Jan 00:00, Sun 3 Jan 00:00, Fri 8 Jan 00:00",
		"0 0 * * 0-7":       "Sat 2 Jan 00:00, Sun 3 Jan 00:00, Mon 4 Jan 00:00",
		"0 0 * * mon-7/3":   "Sun 3 Jan 00:00, Mon 4 Jan 00:00, Thu 7 Jan 00:00",
		"0 0 * * 2-7/3":     "Tue 5 Jan 00:00, Fri 8 Jan 00:00, Tue 12 Jan 00:00",
		"0 0 * * 1/3":       "Mon 4 Jan 00:00, Thu 7 Jan 00:00, Mon 11 Jan 00:00", // an open range ends on Saturday
		"0 0 13 * fri":      "Fri 8 Jan 00:00, Wed 13 Jan 00:00, Fri 15 Jan 00:00",
		"0 0 */2 * mon":     "Sun 3 Jan 00:00, Mon 4 Jan 00:00, Tue 5 Jan 00:00", // a step restricts a field
		"0 0 */1 * mon":     "Mon 4 Jan 00:00, Mon 11 Jan 00:00",
		"0 3 L * *":         "Sun 31 Jan 03:00, Sun 28 Feb 03:00, Wed 31 Mar 03:00, Fri 30 Apr 03:00",
		"0,30 23 l feb ?":   "Sun 28 Feb 23:00, Sun 28 Feb 23:30, Tue 29 Feb 23:00",
		"0 0 15,L 2,4 *":    "Mon 15 Feb 00:00, Sun 28 Feb 00:00, Thu 15 Apr 00:00, Fri 30 Apr 00:00",
		"0 0 L 4 mon":       "Mon 5 Apr 00:00, Mon 12 Apr 00:00, Mon 19 Apr 00:00, Mon 26 Apr 00:00, Fri 30 Apr 00:00",
		"0 0 31 4 mon":      "Mon 5 Apr 00:00, Mon 12 Apr 00:00",
	} {
		wantParsedTicks(t, text, friday, "Mon 2 Jan 15:04", want)
	}
}

func TestParsedLeapDayTicksAcross2100(t *testing.T) {
	from := time.Date(2092, time.January, 1, 0, 0, 0, 0, mustLoadZone(t, "Europe/Berlin"))
	wantParsedTicks(t, "0 0 29 2 *", from, time.DateOnly, "2092-02-29, 2096-02-29, 2104-02-29, 2108-02-29")
}

func TestParsedScheduleWhenTheClocksChange(t *testing.T) {
	for _, c := range []struct{ zone, from, text, want string }{
		{"Europe/Berlin", "2027-03-27 12:00", "30 2 * * *", "28 03:00 +0200, 29 02:30 +0200"},
		{"Europe/Berlin", "2027-10-30 12:00", "30 2 * * *", "31 02:30 +0200, 01 02:30 +0100"},
		{"Europe/Berlin", "2027-03-27 12:00", "0,30 2,3 * * *", "28 03:00 +0200, 28 03:30 +0200, 29 02:00 +0200"},
		{"Europe/Berlin", "2027-03-28 01:00", "30 * * * *", "28 01:30 +0100, 28 03:30 +0200"},
		{"Europe/Berlin", "2027-03-27 12:00", "*/30 2 * * *", "29 02:00 +0200"},
		{"Europe/Berlin", "2027-10-31 01:30", "0 * * * *", "31 02:00 +0200, 31 02:00 +0100, 31 03:00 +0100"},
		{"Europe/Berlin", "2027-10-31 01:30", "0 0-23 * * *", "31 02:00 +0200, 31 02:00 +0100, 31 03:00 +0100"},
		{"Europe/Berlin", "2027-10-31 01:30", "@hourly", "31 02:00 +0200, 31 02:00 +0100, 31 03:00 +0100"},
		{"Europe/Berlin", "2027-10-31 01:50", "*/15 * * * *", "31 02:00 +0200, 31 02:15 +0200, 31 02:30 +0200, 31 02:45 +0200, 31 02:00 +0100"},
		{"America/New_York", "2027-03-13 12:00", "30 2 * * *", "14 03:00 -0400, 15 02:30 -0400"},
		{"America/New_York", "2027-11-06 12:00", "30 2 * * *", "07 02:30 -0500, 08 02:30 -0500"},
		{"America/New_York", "2027-03-13 12:00", "30 1 * * *", "14 01:30 -0500, 15 01:30 -0400"},
		{"America/New_York", "2027-11-06 12:00", "30 1 * * *", "07 01:30 -0400, 08 01:30 -0500"},
		{"Australia/Lord_Howe", "2024-10-05 12:00", "15 2 * * *", "06 02:30 +1100, 07 02:15 +1100"},
		{"Australia/Lord_Howe", "2024-04-06 12:00", "45 1 * * *", "07 01:45 +1100, 08 01:45 +1030"},
		{"America/Santiago", "2024-09-07 12:00", "@daily", "08 01:00 -0300, 09 00:00 -0300"},
		{"America/Santiago", "2024-04-06 12:00", "30 23 * * *", "06 23:30 -0300, 07 23:30 -0400"},
		{"America/Havana", "2024-03-09 12:00", "@weekly", "10 01:00 -0400, 17 00:00 -0400"},
		{"America/Havana", "2024-11-02 12:00", "@daily", "03 00:00 -0400, 04 00:00 -0500"},
		{"Pacific/Apia", "2011-12-29 12:00", "0 9 * * *", "31 00:00 +1400, 31 09:00 +1400"}, // the zone skipped a whole day
	} {
		from, err := time.ParseInLocation("2006-01-02 15:04", c.from, mustLoadZone(t, c.zone))
		if err != nil {
			t.Fatal(err)
		}
		wantParsedTicks(t, c.text, from, "02 15:04 -0700", c.want)
	}
}

func FuzzParse(f *testing.F) {
	repeatedHour := time.Date(2027, time.October, 31, 0, 40, 0, 0, time.UTC).UnixNano()
	for text := range refusedSchedules {
		f.Add(text, repeatedHour, uint8(0))
	}
	for i, text := range []string{"30 2 * * *", "*/15 * * * *", "0 0 29 2 *", "0 9-17/2 ?,1 jan-jun 5-7", "@weekly", "@every 90m", "30 2 L * *"} {
		f.Add(text, repeatedHour, uint8(i))
	}
	var zones []*time.Location
	for _, name := range []string{"Europe/Berlin", "UTC", "Australia/Lord_Howe", "America/Santiago", "America/Havana", "Pacific/Apia"} {
		zones = append(zones, mustLoadZone(f, name))
	}

	f.Fuzz(func(t *testing.T, text string, nanoseconds int64, zone uint8) {
		schedule, err := cronjob.Parse(text)
		if err != nil {
			if !strings.Contains(err.Error(), ": give ") && !strings.Contains(err.Error(), ", or give ") {
				t.Fatalf("the error has no remedy: %v", err)
			}
			return
		}
		from := time.Unix(0, nanoseconds).In(zones[int(zone)%len(zones)])
		tick := schedule.Next(from)
		if !tick.After(from) {
			t.Fatalf("%q: the tick after %v is %v", text, from, tick)
		}
		if _, isInterval := schedule.(cronjob.Every); isInterval {
			return
		}
		for _, at := range []time.Time{from.Add(tick.Sub(from) / 2), tick.Add(-time.Nanosecond)} {
			if got := schedule.Next(at); !got.Equal(tick) {
				t.Fatalf("%q: the tick after %v is %v, but that after %v is %v", text, from, tick, at, got)
			}
		}
	})
}

// wantParsedTicks compares the first ticks after a time with a list.
func wantParsedTicks(t *testing.T, text string, from time.Time, layout, want string) {
	t.Helper()
	schedule := mustParse(t, text)
	var ticks []string
	tick := from
	for range strings.SplitSeq(want, ", ") {
		tick = schedule.Next(tick)
		ticks = append(ticks, tick.Format(layout))
	}
	if got := strings.Join(ticks, ", "); got != want {
		t.Errorf("%q after %v in %v: the ticks are %s, want %s", text, from, from.Location(), got, want)
	}
}

func mustParse(t *testing.T, text string) cronjob.Schedule {
	t.Helper()
	schedule, err := cronjob.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return schedule
}

func mustLoadZone(t testing.TB, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}
