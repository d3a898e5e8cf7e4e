package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/electiontest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestScheduleIsReadInItsZone(t *testing.T) {
	midnight := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	for zone, want := range map[string]time.Duration{"": 9 * time.Hour, "Europe/Berlin": 8 * time.Hour, "Asia/Kolkata": 210 * time.Minute} {
		job, err := jobOf(&Task{Spec: TaskSpec{Schedule: "0 9 * * *", TimeZone: zone}})
		if got := job.Schedule.Next(midnight.In(job.TimeZone)).Sub(midnight); got != want || err != nil {
			t.Errorf("in %q the tick is %v after midnight UTC, want %v (%v)", zone, got, want, err)
		}
	}
}

func TestBadSpecNamesItsFieldAndHasNoTicks(t *testing.T) {
	for spec, field := range map[TaskSpec]string{
		{Schedule: ""}:                                  "spec.schedule",
		{Schedule: "61 * * * *"}:                        "spec.schedule",
		{Schedule: "* * * *"}:                           "spec.schedule",
		{Schedule: "TZ=UTC"}:                            "spec.schedule",
		{Schedule: "CRON_TZ=UTC 0 3 * * *"}:             "spec.schedule",
		{Schedule: "@daily", TimeZone: "Europe/Berlim"}: "spec.timeZone",
		{Schedule: "@daily", TimeZone: "Local"}:         "spec.timeZone",
	} {
		job, err := jobOf(&Task{Spec: spec})
		if err == nil || !strings.HasPrefix(err.Error(), field+": ") {
			t.Errorf("%+v: the error is %v", spec, err)
		}
		if tick := job.Schedule.Next(time.Now()); !tick.IsZero() {
			t.Errorf("%+v has a tick at %v", spec, tick)
		}
	}
}

// docs/cron.md says so. Virtual time begins on 1 January 2000, and Berlin changed its clocks on the last Sundays of these months.
func TestHourThatIsSkippedHasNoTickAndOneThatRepeatsHasTwo(t *testing.T) {
	schedule, berlin, err := parse(TaskSpec{Schedule: "30 2 26,29 3,10 *", TimeZone: "Europe/Berlin"})
	if err != nil {
		t.Fatal(err)
	}
	var ticks []string
	synctest.Test(t, func(t *testing.T) {
		s, err := cronjob.New(cronjob.Config{Manager: electiontest.New(t).Manager}, cronjob.Job{
			Name: "job", Schedule: schedule, TimeZone: berlin,
			Run: func(_ context.Context, tick time.Time, _ uint64) error {
				ticks = append(ticks, tick.Format("Jan 2 MST"))
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 305*24*time.Hour)
		defer cancel()
		_ = s.Run(ctx)
	})
	if got := strings.Join(ticks, ", "); got != "Mar 29 CEST, Oct 26 CEST, Oct 29 CEST, Oct 29 CET" {
		t.Error(got)
	}
}
