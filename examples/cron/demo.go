package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	redlockcron "github.com/ndyakov/go-redlock/integrations/cron"
	redlockgocron "github.com/ndyakov/go-redlock/integrations/gocron"
)

const (
	every = 100 * time.Millisecond // between two runs of a job
	// A real job has longer ones; these keep the demo short.
	leaseDuration = 2 * time.Second
	renewDeadline = time.Second
	retryPeriod   = 200 * time.Millisecond
)

// demo runs the four parts of the demo. A part fails if something else happens than it prints.
type demo struct {
	redis     connect.Config
	admin     redis.UniversalClient
	store     *store
	namespace string
	start     time.Time
}

func (d *demo) run(ctx context.Context) error {
	for _, part := range []func(context.Context) error{d.managed, d.elected, d.stale, d.locked} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	d.print("done: one scheduler at a time, a takeover, a stale writer refused")
	return nil
}

func (d *demo) print(format string, args ...any) {
	fmt.Printf("%6.2fs  %s\n", time.Since(d.start).Seconds(), fmt.Sprintf(format, args...))
}

func (d *demo) election(job string) election.Config {
	return election.Config{
		Namespace: d.namespace, Name: job,
		FenceFloor:    func(ctx context.Context) (uint64, error) { return d.store.floor(ctx, job) },
		LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
	}
}

// electedHost starts a host whose scheduler calls run while it leads.
func (d *demo) electedHost(name, job string, run func(write func() error) error) (*host, error) {
	h, err := d.newHost(name)
	if err != nil {
		return nil, err
	}
	elector, err := h.elect(d.election(job))
	if err != nil {
		return h, err
	}
	task := elector.Task(func(_ context.Context, epoch uint64) error {
		return run(func() error {
			// Not with the context of the job, because a paused process does not notice the loss before it writes.
			return d.store.write(context.Background(), claimAgain, job, h.name, epoch)
		})
	})
	return h, h.schedule(job, every, task, gocron.WithDistributedElector(elector))
}

// elected shows two schedulers of which one is elected, and a handover when it is stopped.
func (d *demo) elected(ctx context.Context) (err error) {
	const job = "report"
	d.print("elected: two schedulers; the job %q runs on the one that leads", job)
	hosts := map[string]*host{}
	defer func() { err = errors.Join(err, stopAll(hosts)) }()
	var runs overlapCounter
	for _, name := range []string{"a", "b"} {
		if hosts[name], err = d.electedHost(name, job, runs.run); err != nil {
			return err
		}
	}
	first, err := d.awaitRuns(ctx, job, 3, 1)
	if err != nil {
		return err
	}
	d.print("elected: the host that leads is stopped")
	if err := hosts[first.writer].stop(); err != nil {
		return err
	}
	delete(hosts, first.writer)
	second, err := d.awaitRuns(ctx, job, 3, first.fence+1)
	if err != nil {
		return err
	}
	if second.writer == first.writer {
		return fmt.Errorf("%s leads again, though it was stopped", first.writer)
	}
	return errors.Join(runs.check(job), d.check(ctx, job))
}

// stale shows a leader that is paused in the middle of a job, loses its lease meanwhile, and then continues.
func (d *demo) stale(ctx context.Context) (err error) {
	const job = "billing"
	d.print("stale: two schedulers; the leader will be paused in the middle of a run")
	hosts := map[string]*host{}
	defer func() { err = errors.Join(err, stopAll(hosts)) }()
	var pause atomic.Bool // the next run
	paused, resume, wrote := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	goOn := sync.OnceFunc(func() { close(resume) })
	defer goOn() // before the hosts are stopped, which wait for their jobs
	for _, name := range []string{"c", "d"} {
		hosts[name], err = d.electedHost(name, job, func(write func() error) error {
			if !pause.CompareAndSwap(true, false) {
				return write()
			}
			close(paused)
			<-resume
			err := write()
			wrote <- err
			return err
		})
		if err != nil {
			return err
		}
	}
	first, err := d.awaitRuns(ctx, job, 1, 1)
	if err != nil {
		return err
	}
	pause.Store(true)
	select {
	case <-paused:
	case <-ctx.Done():
		return fmt.Errorf("waiting for a run of %s to be paused: %w", first.writer, ctx.Err())
	}
	d.print("stale: a run of %s is paused under epoch %d, and its lease is deleted from Redis", first.writer, first.fence)
	if err := d.admin.Del(ctx, d.key(job, "lease")).Err(); err != nil {
		return err
	}
	second, err := d.awaitRuns(ctx, job, 1, first.fence+1)
	if err != nil {
		return err
	}
	d.print("stale: %s continues, and writes", first.writer)
	goOn()
	err = <-wrote
	if !errors.Is(err, errStale) {
		return errors.Join(err, fmt.Errorf("the write of %s under epoch %d was not refused as stale, after one of %s under epoch %d",
			first.writer, first.fence, second.writer, second.fence))
	}
	d.print("stale: %v", err)
	return d.check(ctx, job)
}

// locked shows two schedulers, on gocron and on robfig/cron, that take a lease for every run.
func (d *demo) locked(ctx context.Context) (err error) {
	const job = "cleanup"
	d.print("locked: a gocron and a robfig/cron; each run of the job %q takes a lease of its own", job)
	hosts := map[string]*host{}
	defer func() { err = errors.Join(err, stopAll(hosts)) }()
	var runs overlapCounter
	task := func(writer string) func(context.Context, uint64) error {
		return func(ctx context.Context, fence uint64) error {
			return runs.run(func() error { return d.store.write(ctx, claimOnce, job, writer, fence) })
		}
	}
	for _, name := range []string{"e", "f"} {
		if hosts[name], err = d.newHost(name); err != nil {
			return err
		}
	}
	e, f := hosts["e"], hosts["f"]
	locker, err := redlockgocron.NewLocker(redlockgocron.LockerConfig{
		Manager: e.leases, Namespace: d.namespace, Expiry: leaseDuration, MinHold: every / 2, FenceFloor: d.store.floor,
	})
	if err != nil {
		return err
	}
	if err := e.schedule(job, every, locker.Task(job, task("e")), gocron.WithDistributedLocker(locker)); err != nil {
		return err
	}
	leases, err := redlockcron.New(redlockcron.Config{
		Manager: f.leases, Namespace: d.namespace, Expiry: leaseDuration, MinHold: every / 2, FenceFloor: d.store.floor,
	})
	if err != nil {
		return err
	}
	f.scheduleJob(every, leases.Job(ctx, job, task("f")))
	if _, err := d.awaitRuns(ctx, job, 1, 6); err != nil {
		return err
	}
	return errors.Join(runs.check(job), d.check(ctx, job))
}

// overlapCounter counts the runs that overlap.
type overlapCounter struct{ running, overlaps atomic.Int32 }

func (c *overlapCounter) run(write func() error) error {
	if c.running.Add(1) > 1 {
		c.overlaps.Add(1)
	}
	defer c.running.Add(-1)
	time.Sleep(every / 4) // a run that takes no time overlaps with nothing
	return write()
}

func (c *overlapCounter) check(job string) error {
	if n := c.overlaps.Load(); n > 0 {
		return fmt.Errorf("%d runs of %q overlapped", n, job)
	}
	return nil
}

// awaitRuns waits until a job has run n times under one fence that is not below the given one, and returns the last
// of these runs.
func (d *demo) awaitRuns(ctx context.Context, job string, n int, fence uint64) (last entry, err error) {
	for {
		all, err := d.store.entries(ctx, job)
		if err != nil {
			return entry{}, fmt.Errorf("waiting for %d runs of %q under fence %d or higher: %w", n, job, fence, err)
		}
		if len(all) > 0 {
			last = all[len(all)-1]
			runs := len(all) - slices.IndexFunc(all, func(e entry) bool { return e.fence == last.fence })
			if last.fence >= fence && runs >= n {
				d.print("        %q runs on %s under fence %d", job, last.writer, last.fence)
				return last, nil
			}
		}
		select {
		case <-time.After(every / 10):
		case <-ctx.Done():
			return entry{}, fmt.Errorf("waiting for %d runs of %q under fence %d or higher: %w", n, job, fence, ctx.Err())
		}
	}
}

// check returns an error if two hosts wrote under one fence, or if a fence was lower than the one before.
func (d *demo) check(ctx context.Context, job string) error {
	all, err := d.store.entries(ctx, job)
	if err != nil {
		return err
	}
	for i, e := range all[1:] {
		before := all[i]
		if e.fence < before.fence || e.fence == before.fence && e.writer != before.writer {
			return fmt.Errorf("%q ran on %s under fence %d after %s under fence %d", job, e.writer, e.fence, before.writer, before.fence)
		}
	}
	return nil
}

func (d *demo) key(job, what string) string { return fmt.Sprintf("{%s/%s}:%s", d.namespace, job, what) }

// clear removes what the demo has left in Redis.
func (d *demo) clear() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, job := range []string{"report", "billing", "cleanup", "invoices", "operator"} {
		if err := d.admin.Del(ctx, d.key(job, "lease"), d.key(job, "epoch"), d.key(job, "fence"), d.key(job, "term"), d.key(job, "timer"),
			d.key(job, "history"), d.key(job, "last-run")).Err(); err != nil {
			return fmt.Errorf("removing the keys of the demo: %w", err)
		}
	}
	return nil
}

func stopAll(hosts map[string]*host) error {
	var errs []error
	for _, h := range hosts {
		if h != nil {
			errs = append(errs, h.stop())
		}
	}
	return errors.Join(errs...)
}
