package main

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/electiontest"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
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
		{Schedule: "*/5 * * * * *"}:                     "spec.schedule",
		{Schedule: "0 9, 17 * * *"}:                     "spec.schedule",
		{Schedule: "0 12 * * ? *"}:                      "spec.schedule",
		{Schedule: "@every -5m"}:                        "spec.schedule",
		{Schedule: "0 3 31 4,6 *"}:                      "spec.schedule",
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

// docs/jobs.md#schedules says so. Berlin changed its clocks on 26 March and 29 October 2000.
func TestDailyTaskRunsOnceOnBothNightsOfDaylightSavingTime(t *testing.T) {
	for from, want := range map[time.Time]string{
		time.Date(2000, time.March, 25, 0, 0, 0, 0, time.UTC):   "Mar 25 CET, Mar 26 CEST, Mar 27 CEST",
		time.Date(2000, time.October, 28, 0, 0, 0, 0, time.UTC): "Oct 28 CEST, Oct 29 CEST, Oct 30 CET",
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(from)) // virtual time begins on 1 January 2000
			if got := ticksFor(t, 50*time.Hour, TaskSpec{Schedule: "30 2 * * *", TimeZone: "Europe/Berlin"}); got != want {
				t.Errorf("the ticks are %s, want %s", got, want)
			}
		})
	}
}

// The Since of a new Task is up to a second ahead of the clock.
func TestTriggerRightAfterSetGivesOneRun(t *testing.T) {
	for _, age := range []time.Duration{0, 500 * time.Millisecond, 999 * time.Millisecond, 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			job, err := jobOf(newTask("report", "@yearly"))
			must.Succeed(t, err)
			var runs atomic.Int32
			job.Run = func(context.Context, time.Time, uint64) error {
				runs.Add(1)
				return nil
			}
			jobs := startScheduler(t, electiontest.New(t).Manager)
			time.Sleep(age)
			must.Succeed(t, jobs.Set(job))
			must.Succeed(t, jobs.Trigger(t.Context(), job.Name))
			time.Sleep(5 * time.Minute)
			if n := runs.Load(); n != 1 {
				t.Errorf("a Task that is %v old has %d runs, want 1", age, n)
			}
		})
	}
}

// ticksFor runs a Task for some time, and returns the days and zones of its ticks.
func ticksFor(t *testing.T, d time.Duration, spec TaskSpec) string {
	job, err := jobOf(&Task{Spec: spec})
	if err != nil {
		t.Fatal(err)
	}
	var ticks []string
	job.Run = func(_ context.Context, tick time.Time, _ uint64) error {
		ticks = append(ticks, tick.Format("Jan 2 MST"))
		return nil
	}
	s, err := cronjob.New(cronjob.Config{Manager: electiontest.New(t).Manager}, job)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}
	return strings.Join(ticks, ", ")
}
