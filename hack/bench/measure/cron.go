package measure

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/redlock"
)

// dailyFrom is a schedule.
type dailyFrom time.Time

func (d dailyFrom) Next(t time.Time) time.Time {
	if t.Before(time.Time(d)) {
		return time.Time(d)
	}
	return t.Add(24 * time.Hour)
}

// startReplicas runs three Schedulers, until stop is called.
func startReplicas(ctx context.Context, t Task, jobs []cronjob.Job) (replicas []*cronjob.Scheduler, stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	stop = func() { cancel(); running.Wait() }
	for range 3 {
		// Not package connect, whose check of the address would count as commands of idle jobs.
		client := redis.NewClient(&redis.Options{Addr: t.Addr})
		leases, err := redlock.NewSingle(client)
		if err != nil {
			stop()
			return nil, nil, errors.Join(err, client.Close())
		}
		s, err := cronjob.New(cronjob.Config{Manager: leases}, jobs...)
		if err != nil {
			stop()
			return nil, nil, errors.Join(err, leases.Close(), client.Close())
		}
		replicas = append(replicas, s)
		running.Go(func() {
			defer client.Close()
			defer leases.Close()
			_ = s.Run(ctx)
		})
	}
	return replicas, stop, nil
}

// cronTick measures one tick of Count jobs on three replicas. They have the Patience to settle before it, and after it.
func cronTick(ctx context.Context, t Task) (Result, error) {
	tick := time.Now().Add(t.Patience).Round(0)
	var started, took atomic.Int64
	jobs := make([]cronjob.Job, t.Count)
	for i := range jobs {
		jobs[i] = cronjob.Job{Name: fmt.Sprint("job-", i), Schedule: dailyFrom(tick), Run: func(context.Context, time.Time, uint64) error {
			if started.Add(1) == int64(t.Count) {
				took.Store(int64(time.Since(tick)))
			}
			return nil
		}}
	}
	_, stop, err := startReplicas(ctx, t, jobs)
	if err != nil {
		return Result{}, err
	}
	defer stop()
	time.Sleep(time.Until(tick) - 100*time.Millisecond)
	cpu := cpuTime()
	time.Sleep(t.Patience)
	cpu = cpuTime() - cpu
	if n := started.Load(); n != int64(t.Count) {
		return Result{}, fmt.Errorf("%d runs of %d jobs", n, t.Count)
	}
	idle, err := idleCommands(ctx, t)
	return Result{Values: map[string]float64{"all started": float64(took.Load()), "cpu": float64(cpu), "idle commands": idle}}, err
}

// cronSet sets Count jobs one by one on three running replicas, which have the Patience to store them. Then it triggers Repeat of them.
func cronSet(ctx context.Context, t Task) (Result, error) {
	replicas, stop, err := startReplicas(ctx, t, nil)
	if err != nil {
		return Result{}, err
	}
	defer stop()
	started := make(chan time.Time, t.Repeat)
	job := cronjob.Job{Schedule: cronjob.Every(24 * time.Hour), Run: func(context.Context, time.Time, uint64) error {
		started <- time.Now()
		return nil
	}}
	cpu := cpuTime()
	for i := range t.Count {
		job.Name = fmt.Sprint("set-", i)
		for _, s := range replicas {
			if err := s.Set(job); err != nil {
				return Result{}, err
			}
		}
	}
	time.Sleep(t.Patience)
	cpu = cpuTime() - cpu
	idle, err := idleCommands(ctx, t) // so nothing was left to do
	if err != nil {
		return Result{}, err
	}
	values := map[string]float64{"cpu": float64(cpu), "idle commands": idle, "peak memory": peakMemory()}
	values["memory"] = liveMemory() / float64(t.Count*len(replicas))

	var slowest time.Duration
	for i := range t.Repeat {
		called := time.Now()
		if err := replicas[0].Trigger(ctx, fmt.Sprint("set-", i*t.Count/t.Repeat)); err != nil {
			return Result{}, err
		}
		select {
		case start := <-started:
			slowest = max(slowest, start.Sub(called))
		case <-time.After(t.Patience):
			return Result{}, errors.New("a trigger has begun no run")
		}
	}
	values["trigger"] = float64(slowest)
	return Result{Values: values}, nil
}
