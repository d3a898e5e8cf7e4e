package cronjob

import (
	"testing"
	"time"
)

func TestJobOfANewResourceDoesNotReportAMissingRecord(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		job.Since = w.midnight.Add(-time.Minute)
		w.start(0, job)
		time.Sleep(time.Minute)
		if w.wantRuns(time.Hour, 0); w.hasLogged("no record") {
			t.Errorf("the log is:\n%s", &w.log)
		}
	})
}

func TestPreviousTickIsKnownOnlyForFixedTimesAfterSince(t *testing.T) {
	now := time.Date(2027, time.June, 2, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		schedule    string
		since, want time.Time
	}{
		{schedule: "* * * * *", want: now},
		{schedule: "0 3 * * *", want: now.Add(-9 * time.Hour)},
		{schedule: "0 3 * * *", since: now.Add(-8 * time.Hour)},
		{schedule: "* * 29 2 *", want: time.Date(2024, time.February, 29, 23, 59, 0, 0, time.UTC)},
		{schedule: "@every 24h"},
	} {
		schedule, err := Parse(c.schedule)
		if err != nil {
			t.Fatal(err)
		}
		job := Job{Schedule: schedule, TimeZone: time.UTC, Since: c.since}
		if got := job.previous(now); !got.Equal(c.want) {
			t.Errorf("%q since %v: the previous tick is %v, want %v", c.schedule, c.since, got, c.want)
		}
	}
}
