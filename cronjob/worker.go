package cronjob

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// worker runs one job on this replica: it reads Redis, asks decide, and carries the plan out. It has a goroutine only while it has
// something to do: see session.go.
type worker struct {
	// job is the name of the job, and name is "namespace/job".
	job, name string
	s         *Scheduler
	session   *session
	redis     *runs.Job
	log       logr.Logger
	counts    counts

	// ctx ends when no more runs may begin.
	ctx     context.Context
	cancel  context.CancelFunc
	alarm   *time.Timer
	notices hook.Subscription
	// woken keeps a wake-up that arrives while the worker is active.
	woken chan struct{}
	// ended is closed after the worker's last write.
	ended chan struct{}
	// mayHaveLostData is set by the patrol, and cleared by the worker's next step.
	mayHaveLostData atomic.Bool

	mu       sync.Mutex
	activity activity
	facts    facts

	// Only the goroutine that serves the worker uses the fields below.

	// isStale means that Redis may have changed since the last read.
	isStale bool
	// polledAt is when a notice or a poll last set isStale.
	polledAt time.Time
	// probeAt is when probe must read the lease. It is zero if no read is needed.
	probeAt   time.Time
	obstacles obstacles
	reported  reported
}

func (w *worker) snapshot() facts {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.facts
}

func (w *worker) update(change func(*facts)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.facts)
}

// edit records a call of Set.
func (w *worker) edit(j Job) {
	w.update(func(f *facts) {
		at := runs.Latest(w.s.wallTime(), f.job().at.Add(1))
		f.versions = append(slices.Clip(f.versions), newVersion(j, w.name, f.identity, at))
	})
	w.wake()
}

// plan calls decide, and drops the versions that are no longer needed. It does no I/O.
func (w *worker) plan() plan {
	asked := w.snapshot()
	p := decide(asked, w.s.wallTime())
	w.update(func(f *facts) { f.versions = slices.Concat(p.versions, f.versions[len(asked.versions):]) })
	return p
}

// step does the work that is due. If it records the start of a run, it returns the term for that run.
func (w *worker) step() *candidate.Term {
	hasNews := w.takeNews()
	p := w.plan()
	if w.obstacles.isPausing(p, hasNews) {
		return nil
	}
	term, err := w.claim(w.ctx, p)
	w.recordAttempt(w.ctx, err)
	if term == nil && (err == nil || isRefusal(err)) {
		if failure := w.publish(w.ctx); failure != nil && err == nil {
			w.recordAttempt(w.ctx, failure)
		}
	}
	return term
}

// pollWithoutChannel is about how often a job looks for requests if it cannot subscribe to its channel.
const pollWithoutChannel = time.Minute

// takeNews reports whether a notice has arrived or a poll is due. If so, it marks the worker as stale.
func (w *worker) takeNews() bool {
	news := w.notices.Take()
	w.update(func(f *facts) { f.isPolling = news.IsUnsubscribed })
	mayHaveLostData := w.mayHaveLostData.Swap(false) || news.HadGap
	if mayHaveLostData {
		w.probeAt = w.s.wallTime()
	}
	if !news.IsReleased && !mayHaveLostData && (!news.IsUnsubscribed || time.Since(w.polledAt) < pollWithoutChannel) {
		return false
	}
	w.isStale, w.polledAt = true, time.Now()
	w.s.changes.add(w.job)
	return true
}

var errBusy = errors.New("a run has no end yet, or is left to another replica")

// claim takes the lease and stores the record, if the record has to change. It returns the term if the new record begins a run. p is the
// plan from before Redis is read.
func (w *worker) claim(ctx context.Context, p plan) (*candidate.Term, error) {
	if w.isStale || p.mustStore || p.record.Outcome == runs.Running {
		if err := w.read(ctx); err != nil {
			return nil, err
		}
		p = w.plan()
	}
	if !p.mustStore {
		return nil, w.probe(ctx, p)
	}
	if p.mustRun && w.mustYield(ctx, p) {
		return nil, errBusy
	}
	term, err := persist(ctx, w, w.acquire)
	if err != nil {
		return nil, err
	}
	term.SetEffect(wire.DropEntry)
	w.update(func(f *facts) { f.epoch = term.Epoch })
	w.isStale, w.probeAt = true, time.Time{} // The requests are read again, because a notice may have been lost.
	if err = w.read(ctx); err == nil {
		p = w.plan()
		// The write ignores the end of ctx, because a recorded start must be followed by its run.
		err = w.store(context.WithoutCancel(ctx), term, p)
	}
	if err == nil && p.mustRun {
		return term, nil
	}
	w.release(term)
	return nil, err
}

func (w *worker) acquire(ctx context.Context) (*candidate.Term, error) {
	return w.redis.Acquire(ctx, w.snapshot().record.Fence)
}

func (w *worker) release(term *candidate.Term) {
	w.update(func(f *facts) { f.epoch, f.isRunning = 0, false })
	_ = term.Release(w.ctx) // A failed release is retried in the background.
}

// read reads the record, and the requests too if they may have changed.
func (w *worker) read(ctx context.Context) error {
	var controlErr error
	var control sync.WaitGroup
	if w.isStale { // The two reads share a round trip.
		control.Go(func() { controlErr = w.readControl(ctx) })
	}
	stored, err := persist(ctx, w, w.redis.Read)
	control.Wait()
	if err = cmp.Or(err, controlErr); err != nil {
		w.isStale = true // The next step must read the record again.
		return err
	}
	f := w.snapshot()
	f.readAt = time.Now()
	skipped := f.observe(stored, f.job(), w.s.wallTime())
	w.update(func(latest *facts) { latest.memory = f.memory })
	w.reportMissed(errTakenForNew, skipped.missed, skipped.LastMissed)
	return nil
}

func (w *worker) readControl(ctx context.Context) error {
	switch c, err := persist(ctx, w, w.redis.ReadControl); {
	case err == nil:
		w.update(func(f *facts) { f.observeControl(c) })
	case candidate.IsNoPermission(err):
		w.reportMissingRights()
	default:
		return err
	}
	w.isStale = false
	return nil
}

// store writes the record of p, if the record has changed.
func (w *worker) store(ctx context.Context, term *candidate.Term, p plan) error {
	if !p.mustStore {
		return nil
	}
	if err := w.redis.Write(ctx, term, p.record); err != nil {
		return err
	}
	w.update(func(f *facts) {
		f.adopt(p.record, w.s.wallTime())
		f.isRunning = f.isRunning || p.mustRun
	})
	w.reportStored(p)
	return nil
}

// publish writes the requests and the preview of the current plan, if Redis lacks them.
func (w *worker) publish(ctx context.Context) error {
	p := w.plan()
	if !p.mustPublish {
		return nil
	}
	// A dead process may still hold the lock of the requests. The timeout keeps that lock from delaying a tick for long.
	ctx, cancel := context.WithTimeout(ctx, timeToRecord(w.s.cfg.LeaseDuration))
	defer cancel()
	switch err := w.redis.Send(ctx, runs.Publish(p.requests), p.job().Since); {
	case candidate.IsNoPermission(err):
		w.reportMissingRights()
		return nil
	case err != nil:
		return err
	}
	w.isStale = true
	return w.readControl(ctx)
}

// probe reads the lease when probeAt is due. If Redis has restarted, the read starts the lock delay early enough to end before the next
// run. During another replica's run, probe returns errBusy so that the worker polls: nobody announces the death of that replica.
func (w *worker) probe(ctx context.Context, p plan) error {
	isBusy := p.record.Outcome == runs.Running && !p.record.Unscheduled
	if isDue := !w.probeAt.IsZero() && !w.s.now().Before(w.probeAt); isDue || isBusy && p.record.Takeovers() > 0 {
		h, err := persist(ctx, w, w.redis.Holder)
		if err != nil {
			return err
		}
		w.probeAt = time.Time{}
		if isBusy {
			w.update(func(f *facts) { f.held = h.Epoch })
		}
	}
	if isBusy {
		return errBusy
	}
	return nil
}

// maxSleep bounds the time between two plans, because timers do not notice that the clock is set, or the machine suspended.
const maxSleep = time.Minute

// setAlarm reports the current plan, and sets the alarm for the next step.
func (w *worker) setAlarm() {
	p, now := w.plan(), w.s.wallTime()
	w.report(p)
	if w.probeAt.IsZero() || w.probeAt.After(now) {
		w.probeAt = timeToProbe(p.due, now, w.s.cfg.LeaseDuration)
	}
	sleep := maxSleep
	switch next := runs.Earliest(w.probeAt, p.due); {
	case w.obstacles.isRetrying():
		sleep = time.Until(w.obstacles.retryAt)
	case p.mustStore:
		sleep = 0
	case !next.IsZero():
		sleep = next.Sub(now)
	}
	w.alarm.Reset(min(sleep, maxSleep))
}

// timeToProbe returns when a lock delay must begin so that it has ended by due, or the zero Time if it is too late for that.
func timeToProbe(due, now time.Time, leaseDuration time.Duration) time.Time {
	if at := due.Add(-leaseDuration - timeToRecord(leaseDuration)); at.After(now) {
		return at
	}
	return time.Time{}
}
