//go:build long || !race

package cronjob

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

func TestNewJobWithAnOldNameHasNoPast(t *testing.T) {
	for _, isRemoved := range []bool{true, false} { // a reconciler may never see the deletion
		t.Run(fmt.Sprint("removed=", isRemoved), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.dailyJob(3, time.UTC)
				job.StartingDeadline, job.Since = 24*time.Hour, time.Now()
				a, b := w.start(0, job), w.start(time.Second, job)
				w.sleepUntil(4 * time.Hour)
				if isRemoved {
					a.scheduler.Remove("job")
					b.scheduler.Remove("job")
					w.sleepUntil((24 + 19) * time.Hour)
				}
				job.Since = time.Now()
				setOn(t, job, a, b)
				time.Sleep(time.Minute)
				if last := a.lastRun(t); last.Outcome != "" || !last.LastSuccess.IsZero() {
					t.Errorf("the new job has a past: %+v", last)
				}
				tomorrow := (time.Since(w.midnight)/(24*time.Hour) + 1) * 24
				w.sleepUntil((tomorrow + 4) * time.Hour)
				if w.wantRuns(time.Hour, 3, tomorrow+3); w.hasLogged("error") {
					t.Error("an error is logged")
				}
			})
		})
	}
}

func TestEditDuringARunLetsItEndAndRepeatsNothing(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		a, b := w.start(0), w.start(time.Second)
		setOn(t, w.job(hourly, 10*time.Minute), a, b)
		w.sleepUntil(65 * time.Minute)
		setOn(t, w.job(aligned(90*time.Minute), 0), a, b)
		w.sleepUntil(75 * time.Minute)
		if last := a.lastRun(t); last.Outcome != runs.Succeeded || last.End.Sub(last.Start) != 10*time.Minute {
			t.Errorf("the run has not ended normally: %+v", last)
		}
		w.sleepUntil(200 * time.Minute)
		if w.wantRuns(time.Minute, 60, 90, 180); w.hasLogged("missed") {
			t.Error("a tick counts as missed")
		}
	})
}

func TestSpreadGivesEachJobAStableOffset(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		offsets := make(map[string][]time.Duration)
		var jobs []Job
		for i := range 20 {
			name := fmt.Sprint("job-", i)
			jobs = append(jobs, Job{Name: name, Schedule: hourly, Spread: 30 * time.Minute, StartingDeadline: time.Minute,
				Run: func(_ context.Context, tick time.Time, _ uint64) error {
					w.mu.Lock()
					defer w.mu.Unlock()
					offsets[name] = append(offsets[name], time.Since(tick).Round(time.Second))
					return nil
				}})
		}
		for _, until := range []time.Duration{100 * time.Minute, 160 * time.Minute} {
			r := w.start(0, jobs...)
			if w.sleepUntil(until); r.metric("lateness_seconds") > 1 {
				t.Errorf("the offset counts as %v s of lateness", r.metric("lateness_seconds"))
			}
			r.stop()
		}
		var minutes []time.Duration
		for _, job := range jobs {
			got := offsets[job.Name]
			if len(got) != 2 || got[0] != got[1] || got[0] > job.Spread {
				t.Fatalf("%s has the offsets %v", job.Name, got)
			}
			minutes = append(minutes, got[0].Truncate(time.Minute))
		}
		if slices.Sort(minutes); len(slices.Compact(minutes)) < 10 {
			t.Errorf("20 jobs begin in the minutes %v", minutes)
		}
	})
}

func TestEditDuringARunShowsAtOnce(t *testing.T) {
	for _, onRunner := range []bool{true, false} {
		t.Run(fmt.Sprint("onRunner=", onRunner), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.job(aligned(2*time.Minute), 5*time.Minute)
				edited, other, operator := w.start(0, job), w.start(-time.Second, job), w.start(0)
				if !onRunner {
					edited = other
				}
				w.sleepUntil(3 * time.Minute)
				job.Schedule = aligned(3 * time.Hour)
				setOn(t, job, edited)
				for _, at := range []time.Duration{3*time.Minute + time.Second, 6 * time.Minute} {
					w.sleepUntil(at)
					for _, r := range []*replica{edited, operator} {
						if s := r.status(t); !s.Running || !s.NextTick.Equal(w.midnight.Add(3*time.Hour)) || s.Problem != "" {
							t.Errorf("at %v the status is %+v", at, s)
						}
					}
				}
				job.Suspend = true
				setOn(t, job, edited)
				if time.Sleep(time.Second); !operator.status(t).Suspended {
					t.Errorf("the status is %+v", operator.status(t))
				}
			})
		})
	}
}

func TestEditDuringARunOutlivesACrash(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, time.Hour))
		w.sleepUntil(65 * time.Minute)
		job := w.job(aligned(90*time.Minute), 0)
		setOn(t, job, r)
		w.sleepUntil(95 * time.Minute)
		r.crash()
		w.start(0, job)
		w.sleepUntil(100 * time.Minute)
		w.wantRuns(time.Minute, 60, 60, 90)
	})
}
