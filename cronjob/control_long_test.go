//go:build long || !race

package cronjob

import (
	"fmt"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

func TestSuspendedTicksAreSkippedAndNotMissed(t *testing.T) {
	for name, suspend := range suspenders {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.leaseDuration = longLease
				job := w.job(Every(time.Hour), 10*time.Minute)
				a, b := w.start(0, job), w.start(time.Second, job)
				w.sleepUntil(65 * time.Minute)
				suspend(w, &job, true, a, b) // during a run
				if s := a.status(t); !s.Running || !s.Suspended || !s.NextTick.IsZero() {
					t.Errorf("the status is %+v", s)
				}
				w.sleepUntil(200 * time.Minute)
				if s := b.status(t); !s.Suspended || s.Problem != "" || s.Runs[0].Result != Succeeded {
					t.Errorf("the status is %+v", s)
				}
				if a.metric("suspended") != 1 || a.metric("overdue_seconds") != 0 || !w.hasLogged("is suspended") {
					t.Error("the metrics or the log do not show a suspended job")
				}
				suspend(w, &job, false, a, b)
				if s := a.status(t); s.Suspended || !s.NextTick.Equal(w.midnight.Add(4*time.Hour)) || a.metric("suspended") != 0 {
					t.Errorf("after the suspension the status is %+v", s)
				}
				w.sleepUntil(255 * time.Minute)
				if w.wantRuns(time.Hour, 1, 4); w.hasLogged("error") || a.metric("missed_total")+b.metric("missed_total") != 0 {
					t.Errorf("ticks count as missed, or an error is logged: %s", &w.log)
				}
			})
		})
	}
}

func TestReplicaThatHasNotSeenTheSuspensionYetRunsNothing(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		a := w.start(0, job)
		w.start(time.Second, job)
		time.Sleep(time.Minute)
		suspenders["by field"](w, &job, true, a)
		w.sleepUntil(130 * time.Minute)
		if w.wantRuns(time.Hour); w.hasLogged("error") {
			t.Errorf("an error is logged: %s", &w.log)
		}
	})
}

func TestTriggersWaitForTheRunInProgressAndGiveOneRun(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.leaseDuration = longLease
		job := w.job(hourly, 10*time.Minute)
		a, b := w.start(0, job), w.start(time.Second, job)
		for _, at := range []time.Duration{62, 65} {
			w.sleepUntil(at * time.Minute)
			w.must(a.scheduler.Trigger)
		}
		if s := b.status(t); !s.Triggered || s.Problem != "" {
			t.Errorf("the status is %+v", s)
		}
		w.sleepUntil(115 * time.Minute)
		w.must(b.scheduler.Trigger) // the tick waits for this one
		w.sleepUntil(150 * time.Minute)
		w.wantRuns(time.Minute, 60, 65, 115, 120)
		if runs := a.status(t).Runs; len(runs) != 4 || runs[1].Start.Before(runs[0].End) || runs[3].Start.Before(runs[2].End) {
			t.Errorf("want four runs that do not overlap: %+v", runs)
		}
	})
}

func TestSuspensionWithinOneRunSkipsItsTicks(t *testing.T) {
	for name, suspend := range suspenders {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.leaseDuration = longLease
				job := w.job(hourly, 150*time.Minute)
				r := w.start(0, job)
				w.sleepUntil(70 * time.Minute)
				suspend(w, &job, true, r)
				w.sleepUntil(190 * time.Minute)
				suspend(w, &job, false, r)
				w.sleepUntil(241 * time.Minute)
				if w.wantRuns(time.Hour, 1, 4); w.hasLogged("missed") {
					t.Errorf("a tick counts as missed: %s", &w.log)
				}
			})
		})
	}
}

func TestSuspensionOutlivesALossOfDataAndTheReplicaThatRemembersIt(t *testing.T) {
	for name, loseAndReplace := range map[string]func(*world, *replica){
		"a restart, and a crash": func(w *world, r *replica) {
			w.restartRedis((*miniredis.Miniredis).FlushAll, r)
			time.Sleep(15 * time.Second)
			r.crash()
		},
		"a flush, and a stop": func(w *world, r *replica) {
			w.restartRedis((*miniredis.Miniredis).FlushAll)
			r.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.config.Volatile = true
				r := w.start(0, w.job(hourly, 0))
				w.sleepUntil(10 * time.Minute)
				w.must(r.scheduler.Suspend)
				loseAndReplace(w, r)
				r = w.start(0, w.job(hourly, 0))
				w.sleepUntil(130 * time.Minute)
				if w.wantRuns(time.Hour); !r.status(t).Suspended {
					t.Errorf("the status is %+v", r.status(t))
				}
			})
		})
	}
}

func TestLossOfDataKeepsATriggerOnlyIfItWaits(t *testing.T) {
	for waits, want := range map[bool][]time.Duration{false: {10}, true: {10, 15}} {
		t.Run(fmt.Sprint("waits=", waits), func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				w.config.Volatile = true
				job := w.job(hourly, 0)
				r := w.start(0, job)
				w.sleepUntil(10 * time.Minute)
				w.must(r.scheduler.Trigger)
				w.sleepUntil(15*time.Minute - 20*time.Second) // time to subscribe again
				if waits {
					w.restartRedis((*miniredis.Miniredis).FlushAll, r) // for its lock delay
					w.sleepUntil(15 * time.Minute)
					w.must(r.scheduler.Trigger)
				}
				w.restartRedis((*miniredis.Miniredis).FlushAll, r)
				time.Sleep(15 * time.Second)
				r.crash()
				w.start(0, job)
				w.sleepUntil(20 * time.Minute)
				w.wantRuns(time.Minute, want...)
			})
		})
	}
}

// suspenders are the two ways to suspend a job.
var suspenders = map[string]func(w *world, job *Job, suspend bool, replicas ...*replica){
	"by request": func(w *world, _ *Job, suspend bool, replicas ...*replica) {
		if operator := w.start(0).scheduler; suspend {
			w.must(operator.Suspend)
		} else {
			w.must(operator.Resume)
		}
	},
	"by field": func(w *world, job *Job, suspend bool, replicas ...*replica) {
		job.Suspend = suspend
		setOn(w.t, *job, replicas...)
		time.Sleep(100 * time.Millisecond)
	},
}

func TestSuspensionOutlivesAllReplicas(t *testing.T) {
	for name, suspend := range suspenders {
		t.Run(name, func(t *testing.T) {
			inBothModes(t, func(t *testing.T, w *world) {
				job := w.job(Every(time.Hour), 0)
				r := w.start(0, job)
				suspend(w, &job, true, r)
				r.stop()
				w.sleepUntil(130 * time.Minute)
				r = w.start(0, job)
				w.sleepUntil(140 * time.Minute)
				r.stop()
				w.sleepUntil(250 * time.Minute)
				suspend(w, &job, false)
				w.start(0, job)
				w.sleepUntil(310 * time.Minute)
				if w.wantRuns(time.Hour, 5); w.hasLogged("error") {
					t.Errorf("an error is logged: %s", &w.log)
				}
			})
		})
	}
}

func TestSuspensionOutlivesALossOfData(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		r := w.start(0, w.job(hourly, 0))
		w.must(r.scheduler.Suspend)
		for _, s := range w.servers {
			s.FlushAll()
		}
		w.sleepUntil(70 * time.Minute)
		r.stop()
		r = w.start(0, w.job(hourly, 0))
		w.sleepUntil(130 * time.Minute)
		w.must(r.scheduler.Resume)
		w.sleepUntil(190 * time.Minute)
		w.wantRuns(time.Hour, 3)
	})
}

func TestRequestsToAFormerJobDoNotCount(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		job := w.job(hourly, 0)
		r := w.start(0, job)
		w.sleepUntil(61 * time.Minute)
		r.scheduler.Remove("job")
		w.must(r.scheduler.Suspend)
		w.must(r.scheduler.Trigger)
		job.Since = time.Now()
		setOn(t, job, r)
		time.Sleep(time.Second)
		if s := r.status(t); s.Suspended || s.Triggered || len(s.Runs) != 0 {
			t.Errorf("the status is %+v", s)
		}
		w.sleepUntil(121 * time.Minute)
		w.must(r.scheduler.Suspend)
		w.sleepUntil(181 * time.Minute)
		if w.wantRuns(time.Hour, 1, 2); len(r.status(t).Runs) != 1 {
			t.Errorf("the runs are %+v", r.status(t).Runs)
		}
	})
}
