package cronjob

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func (w *world) flush() {
	for _, s := range w.servers {
		s.FlushDB()
	}
}

func TestIdleJobsAreWrittenBackAfterAFlush(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.config.Volatile = true
		daily, frequent := w.job(Every(24*time.Hour), 0), w.job(aligned(20*time.Second), 0)
		frequent.Name, frequent.Run = "frequent", func(context.Context, time.Time, uint64) error { return nil }
		old, operator := w.start(0, daily, frequent), w.start(0)
		w.sleepUntil(5 * time.Minute)
		w.must(operator.scheduler.Suspend)
		w.flush()
		time.Sleep(2 * time.Minute)
		if s := operator.status(t); !s.Suspended {
			t.Errorf("the status is %+v", s)
		}
		w.must(operator.scheduler.Resume)

		old.stop()
		if s := w.start(0, daily).status(t); !s.NextTick.Equal(w.midnight.Add(24 * time.Hour)) {
			t.Errorf("after a rollout the next tick is %v", s.NextTick)
		}
	})
}

// Package connect lets idle connections expire, so each check needs a new one.
func TestIdleJobsCostOneCommandAMinuteTogether(t *testing.T) {
	inBothModes(t, func(t *testing.T, w *world) {
		w.changeClient = func(o *redis.Options) { o.ConnMaxIdleTime = 25 * time.Second }
		var jobs []Job
		for i := range 20 {
			job := w.job(hourly, 0)
			job.Name = fmt.Sprint("job-", i)
			jobs = append(jobs, job)
		}
		w.start(0, jobs[:10]...)
		w.start(0, jobs[10:]...)
		w.sleepUntil(5*time.Minute + time.Second)
		before := w.commandCount()
		time.Sleep(10 * time.Minute)
		const logins = 10
		if n := w.commandCount() - before; n > 2*(idleCommands(10*time.Minute)+logins) {
			t.Errorf("%d commands in ten minutes", n)
		}
	})
}
