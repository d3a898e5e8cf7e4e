package cronjob

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

const hourly = aligned(time.Hour)

// idleCommands returns how often a replica checks its subscription and one record in this time,
// however many jobs it has.
func idleCommands(d time.Duration) int { return int(d/(2*time.Minute) + d/time.Minute) }

func TestTickRunsOnceWhateverTheClocksAndSendsNothingInBetween(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.start(0, w.job(hourly, 0))
		r := w.start(time.Second, w.job(hourly, 0))
		w.sleepUntil(10*time.Hour + time.Minute)
		before := w.commandCount()
		w.sleepUntil(11*time.Hour - time.Minute)
		w.wantRuns(time.Hour, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
		if n := w.commandCount() - before; n > 2*idleCommands(58*time.Minute) {
			t.Errorf("%d commands between two ticks", n)
		}
		if got := r.metric("last_success_timestamp_seconds"); got != float64(w.midnight.Unix()+36000) {
			t.Errorf("the last success is at %v", got)
		}
	})
}

func TestIntervalKeepsItsPhaseThroughDeployments(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		for range 8 {
			r := w.start(0, w.job(Every(10*time.Minute), 0))
			time.Sleep(7 * time.Minute)
			r.stop()
		}
		if w.wantRuns(10*time.Minute, 1, 2, 3, 4, 5); time.Since(w.midnight) != 56*time.Minute {
			t.Errorf("stops without a run took time: %v", time.Since(w.midnight))
		}
	})
}

func TestTickRunsAfterAStopOrACrashJustBeforeIt(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		slow := Job{Name: "slow", Schedule: Every(time.Hour - 10*time.Second), Run: func(ctx context.Context, _ time.Time, _ uint64) error {
			if !backoff.Sleep(ctx, 15*time.Second) {
				t.Error("a stop ends a run within its grace period")
			}
			return nil
		}}
		first := w.start(0, w.job(hourly, 0), slow)
		w.sleepUntil(time.Hour - 3*time.Second)
		first.stop()
		second := w.start(0, w.job(hourly, 0))
		if late := second.metric("lateness_seconds"); late != 5 {
			t.Errorf("the run is %v s late, want 5", late)
		}
		w.start(-time.Second, w.job(hourly, 0))
		w.sleepUntil(2*time.Hour - 3*time.Second)
		second.crash()
		time.Sleep(time.Minute)
		w.wantRuns(time.Hour, 1, 2)
	})
}

func TestRunThatTimesOutFailsAndIsNotRepeatedAfterALossOfData(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(Every(time.Hour), time.Hour)
		job.Timeout = time.Second
		r := w.start(0, job)
		w.sleepUntil(90 * time.Minute)
		for _, s := range w.servers {
			s.FlushAll()
		}
		w.sleepUntil(150 * time.Minute)
		if w.wantRuns(time.Hour, 1, 2); r.metric("failed_total") != 2 {
			t.Errorf("%v failures are counted", r.metric("failed_total"))
		}
		if problem := r.status(t).Problem; problem != "failed: the run has reached its Timeout of 1s" {
			t.Errorf("the problem is %q", problem)
		}
	})
}

func TestYearOfMissedSecondsKeepsThePhase(t *testing.T) {
	j, then := Job{Schedule: Every(time.Second), TimeZone: time.UTC, StartingDeadline: time.Hour}, time.Unix(1e9, 250)
	want := then.AddDate(1, 0, 0)
	f := facts{versions: []version{newVersion(j, "/job", "replica", then)}}
	f.record = runs.LastRun{Through: then, Next: j.next(then), ScheduledAt: then}
	if p := decide(f, want.Add(time.Second/2)); !p.record.Tick.Equal(want) || p.missed > 2*maxCounted {
		t.Errorf("%v runs after %d steps", p.record.Tick, p.missed)
	}
}

func TestBadSettingsAreNamed(t *testing.T) {
	for want, change := range map[string]func(*Config, *Job){
		"Config.Manager is nil":          func(c *Config, _ *Job) { c.Manager = nil },
		`Config.Namespace is "a/b"`:      func(c *Config, _ *Job) { c.Namespace = "a/b" },
		`Config.Namespace is "prod\n"`:   func(c *Config, _ *Job) { c.Namespace = "prod\n" },
		"Schedule is cronjob.Every(-60)": func(_ *Config, j *Job) { j.Schedule = Every(-60) },
		"Config.LeaseDuration is 30ns":   func(c *Config, _ *Job) { c.LeaseDuration = 30 },
		`Name is ""`:                     func(_ *Config, j *Job) { j.Name = "" },
		`Name is "a "`:                   func(_ *Config, j *Job) { j.Name = "a " },
		`Name is "job" for two jobs`:     func(*Config, *Job) {},
		"Schedule is nil":                func(_ *Config, j *Job) { j.Schedule = nil },
		"Schedule is cronjob.Every(0)":   func(_ *Config, j *Job) { j.Schedule = Every(0) },
		"Schedule is cronjob.Every(60)":  func(_ *Config, j *Job) { j.Schedule = Every(60) },
		"StartingDeadline is -1s":        func(_ *Config, j *Job) { j.StartingDeadline = -time.Second },
		"Retries is -1":                  func(_ *Config, j *Job) { j.Retries = -1 },
		"RetryDelay is 5ns":              func(_ *Config, j *Job) { j.RetryDelay = 5 },
		"Spread is -1s":                  func(_ *Config, j *Job) { j.Spread = -time.Second },
		"Timeout is 5ns":                 func(_ *Config, j *Job) { j.Timeout = 5 },
		"BackoffLimit is 2":              func(_ *Config, j *Job) { j.BackoffLimit, j.AtMostOnce = 2, true },
	} {
		c, j := Config{Manager: new(redlock.Manager)}, new(world).job(hourly, 0)
		change(&c, &j)
		if _, err := New(c, j, j); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
