package cronjob

import (
	"context"
	"errors"
	"slices"
	"sync"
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
	job, name string // without and with the namespace
	s         *Scheduler
	session   *session
	redis     *runs.Job
	log       logr.Logger
	counts    counts

	ctx     context.Context // no run begins after its end
	cancel  context.CancelFunc
	alarm   *time.Timer
	notices hook.Subscription
	woken   chan struct{} // holds a token when it was woken while it is active
	ended   chan struct{} // closed when it writes no more

	mu       sync.Mutex
	activity activity
	facts    facts

	// The rest belongs to the goroutine that serves the worker.
	isStale   bool      // Redis may have news
	polledAt  time.Time // when it last had news, or took that for granted
	probeAt   time.Time // see probe; zero if none is needed
	obstacles obstacles
	reported  reported
}

// snapshot returns the facts as they are now.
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

// edit notes a call of Set.
func (w *worker) edit(j Job) {
	w.update(func(f *facts) {
		at := runs.Latest(w.s.wallTime(), f.job().at.Add(1))
		f.versions = append(slices.Clip(f.versions), newVersion(j, w.name, f.identity, at))
	})
	w.wake()
}

// plan asks decide. It does no I/O.
func (w *worker) plan() plan {
	asked := w.snapshot()
	p := decide(asked, w.s.wallTime())
	w.update(func(f *facts) { f.versions = slices.Concat(p.versions, f.versions[len(asked.versions):]) })
	return p
}

// step does what is due, and returns the term of a run that it has recorded, or nil.
func (w *worker) step() *candidate.Term {
	hasNews := w.takeNews()
	p := w.plan()
	if w.obstacles.isPausing(p, hasNews) {
		return nil
	}
	term, err := w.claim(w.ctx, p)
	w.noteAttempt(w.ctx, err)
	if term == nil && (err == nil || isRefusal(err)) {
		if failure := w.publish(w.ctx); failure != nil && err == nil {
			w.noteAttempt(w.ctx, failure)
		}
	}
	return term
}

// pollWithoutChannel is about how often a job looks for requests if it cannot subscribe to its channel.
const pollWithoutChannel = time.Minute

// takeNews notes what the subscription has heard, and reports whether that is anything.
func (w *worker) takeNews() bool {
	news := w.notices.Take()
	w.update(func(f *facts) { f.isPolling = news.IsDeaf })
	if news.HadGap {
		w.probeAt = w.s.wallTime()
	}
	if !news.IsReleased && !news.HadGap && (!news.IsDeaf || time.Since(w.polledAt) < pollWithoutChannel) {
		return false
	}
	w.isStale, w.polledAt = true, time.Now()
	w.s.changes.add(w.job)
	return true
}

var errBusy = errors.New("a run has no end yet, or is left to another replica")

// claim stores the record if it has to change. It returns the term if that record begins a run. p is the plan before any reading.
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
	term, err := w.redis.Acquire(ctx, w.snapshot().record.Fence)
	if err != nil {
		return nil, err
	}
	term.SetEffect(wire.DropEntry)
	w.update(func(f *facts) { f.epoch = term.Epoch })
	w.isStale, w.probeAt = true, time.Time{} // a notice may have been lost
	if err = w.read(ctx); err == nil {
		p = w.plan()
		err = w.store(context.WithoutCancel(ctx), term, p) // a start that is recorded must be followed by its run
	}
	if err == nil && p.mustRun {
		return term, nil
	}
	w.release(term)
	return nil, err
}

func (w *worker) release(term *candidate.Term) {
	w.update(func(f *facts) { f.epoch, f.isRunning = 0, false })
	_ = term.Release(w.ctx) // a release that fails is repeated in the background
}

// read reads the record, and the requests too if they may have changed.
func (w *worker) read(ctx context.Context) error {
	stored, err := w.redis.Read(ctx)
	if err != nil {
		return err
	}
	if w.isStale {
		if err := w.readControl(ctx); err != nil {
			return err
		}
	}
	f := w.snapshot()
	skipped := f.learn(stored, f.job(), w.s.wallTime())
	w.update(func(latest *facts) { latest.memory = f.memory })
	w.reportMissed(errTakenForNew, skipped.missed, skipped.LastMissed)
	return nil
}

func (w *worker) readControl(ctx context.Context) error {
	switch c, err := w.redis.ReadControl(ctx); {
	case err == nil:
		w.update(func(f *facts) { f.learnControl(c) })
	case candidate.IsForbidden(err):
		w.reportMissingRights()
	default:
		return err
	}
	w.isStale = false
	return nil
}

// store writes the record of p, if it has to change.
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

// publish sends what the plan has for the Control.
func (w *worker) publish(ctx context.Context) error {
	p := w.plan()
	if !p.mustPublish {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeToRecord(w.s.cfg.LeaseDuration)) // the lock of a dead process must not delay a tick for long
	defer cancel()
	switch err := w.redis.Send(ctx, runs.Publish(p.requests), p.job().Since); {
	case candidate.IsForbidden(err):
		w.reportMissingRights()
		return nil
	case err != nil:
		return err
	}
	w.isStale = true
	return w.readControl(ctx)
}

// probe reads the lease if it is time for that. If Redis has restarted, this begins the lock delay, which is then over when a run is
// due. It returns errBusy during the run of another replica, because nobody announces the death of that replica.
func (w *worker) probe(ctx context.Context, p plan) error {
	isBusy := p.record.Outcome == runs.Running && !p.record.Unscheduled
	if isDue := !w.probeAt.IsZero() && !w.s.now().Before(w.probeAt); isDue || isBusy && p.record.Takeovers() > 0 {
		h, err := w.redis.Holder(ctx)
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

// rest reports the plan, and sets the alarm.
func (w *worker) rest() {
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
