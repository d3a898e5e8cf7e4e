//go:build long || !race

package cronjob

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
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

func TestEditThatReachesAReplicaLateIsNoError(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		replicas := []*replica{w.start(0, w.job(hourly, 0)), w.start(0, w.job(hourly, 0))}
		for _, r := range replicas {
			time.Sleep(time.Second)
			setOn(t, w.job(aligned(90*time.Minute), 0), r)
		}
		w.sleepUntil(100 * time.Minute)
		if w.wantRuns(time.Minute, 90); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}

func TestReplicaThatStillHasTheFormerJobDoesNotStoreItAgain(t *testing.T) { // each write would wake the other one, without end
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		a, b := w.start(0, job), w.start(0, job)
		w.sleepUntil(70 * time.Minute)
		for _, r := range []*replica{a, b} {
			r.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, time.Millisecond) })
		}
		before := a.changes.Load()
		job.Since = time.Now()
		setOn(t, job, a)
		time.Sleep(time.Second)
		if n, s := a.changes.Load()-before, b.status(t); n > 5 || len(s.Runs) != 0 {
			t.Errorf("after %d changes the status is %+v", n, s)
		}
		w.sleepUntil(130 * time.Minute)
		if w.wantRuns(time.Hour, 1, 2); len(a.status(t).Runs) != 1 || w.hasLogged("error") {
			t.Errorf("the status is %+v\n%s", a.status(t), &w.log)
		}
	})
}

func TestFailedRunIsRetriedUnderItsTickOnAnyReplica(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		job.Retries, job.RetryDelay, job.BackoffLimit = 3, 10*time.Minute, 1
		note, starts := job.Run, make(chan time.Duration, 100)
		job.Run = func(ctx context.Context, tick time.Time, fence uint64) error {
			starts <- time.Since(w.midnight).Round(time.Minute) / time.Minute
			if _ = note(ctx, tick, fence); tick.Sub(w.midnight) == 2*time.Hour && len(starts) > 4 {
				return nil
			}
			return errors.New("not yet")
		}
		first := w.start(0, job)
		w.start(-time.Second, job)
		w.sleepUntil(65 * time.Minute)
		first.stop()
		w.sleepUntil(179 * time.Minute)
		w.wantRuns(time.Hour, 1, 1, 1, 2, 2) // the next tick comes before the third retry
		for _, want := range []time.Duration{60, 70, 90, 120, 130} {
			if got := <-starts; got != want {
				t.Errorf("a run begins at minute %d, want %d", got, want)
			}
		}
	})
}

func TestTickOfAnEditRunsLateThoughTheJobIsSetAgainAfterIt(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		r := w.start(0, w.job(hourly, 45*time.Minute))
		for _, at := range []time.Duration{65, 95} {
			w.sleepUntil(at * time.Minute)
			setOn(t, w.job(aligned(90*time.Minute), 0), r)
		}
		w.sleepUntil(170 * time.Minute)
		if w.wantRuns(time.Minute, 60, 90); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}
