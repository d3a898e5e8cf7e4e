package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Gate decides which process runs a tick, for schedulers that reveal neither the tick nor the schedule. A process skips its tick if another
// process has begun a run since the previous local tick. A Gate is safe for concurrent use.
type Gate struct {
	settings Settings
	minHold  time.Duration
	opened   time.Time

	mu   sync.Mutex
	jobs map[string]*gatedJob
}

type gatedJob struct {
	*Job
	// previous is the last local tick, or at first the start of the schedule. It is guarded by Gate.mu.
	previous time.Time
	// seen is the fencing token of the last run that covered a local tick.
	seen atomic.Uint64
}

const (
	// minExpiry leaves time to renew a lease.
	minExpiry = 10 * time.Millisecond

	// firstTickTimeout is the least time for which Enter retries while the job's interval is unknown.
	firstTickTimeout = 5 * time.Second
	maxEnterTimeout  = time.Minute
	maxSlack         = time.Minute
)

// NewGate returns a Gate. An error begins with the name of a field.
func NewGate(s Settings, minHold time.Duration) (*Gate, error) {
	switch {
	case s.Manager == nil:
		return nil, fmt.Errorf("%s is nil: give that of the Redis that all processes share", "Manager")
	case s.Expiry != 0 && s.Expiry < minExpiry:
		return nil, fmt.Errorf("%s is %v: it must be at least %v", "Expiry", s.Expiry, minExpiry)
	case minHold < 0:
		return nil, fmt.Errorf("MinHold is %v: it must be positive", minHold)
	}
	s.Expiry, s.Identity = cmp.Or(s.Expiry, candidate.DefaultJobLeaseDuration), candidate.DefaultJobIdentity()
	s.NoHistory = true // A lease that is left to expire after MinHold could not end its entry in the history.
	return &Gate{settings: s, minHold: cmp.Or(minHold, 500*time.Millisecond), opened: time.Now(), jobs: make(map[string]*gatedJob)}, nil
}

// Add records that the schedule of a job begins now. Without Add, the schedule counts from NewGate.
func (g *Gate) Add(name string) { g.job(name, time.Now()) }

func (g *Gate) job(name string, since time.Time) *gatedJob {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.jobs[name] == nil {
		g.jobs[name] = &gatedJob{Job: g.settings.NewJob(name, logr.Logger{}), previous: since}
	}
	return g.jobs[name]
}

// Turn is a tick of this process.
type Turn struct {
	*candidate.Term

	gate *Gate
	job  *gatedJob
	tick time.Time
	// since is shortly after the previous local tick. A run whose tick is after since covers this Turn.
	since   time.Time
	lastRun LastRun
	// unrecorded means that the Redis user has no right to the key of the last run.
	unrecorded bool
}

// Enter is called at a tick, and returns a Turn that holds the lease. If another process runs the tick, the error satisfies
// candidate.IsContended. Enter retries other errors for half of the job's interval.
func (g *Gate) Enter(ctx context.Context, name string) (*Turn, error) {
	t := &Turn{gate: g, job: g.job(name, g.opened), tick: time.Now()}
	g.mu.Lock()
	interval := t.tick.Sub(t.job.previous)
	// A run that began just after the previous tick is a late run of that tick, and does not cover the new tick.
	t.since, t.job.previous = t.job.previous.Add(min(interval/10, maxSlack)), t.tick
	g.mu.Unlock()
	timeout := min(interval/2, maxEnterTimeout)
	if t.job.seen.Load() == 0 {
		timeout = max(timeout, firstTickTimeout)
	}
	for {
		retry, err := t.try(ctx, t.tick.Add(timeout))
		if err == nil {
			return t, nil
		}
		if !retry || candidate.IsClosed(err) || ctx.Err() != nil {
			return nil, err
		}
		if time.Since(t.tick) >= timeout || !backoff.Sleep(ctx, backoff.Jittered(retryDelay+time.Since(t.tick)/8)) {
			if candidate.IsContended(err) {
				err = fmt.Errorf("%w: its holder has begun no run: %v", redlock.ErrNotAcquired, err)
			}
			return nil, err
		}
	}
}

func (t *Turn) try(ctx context.Context, giveUpAt time.Time) (retry bool, err error) {
	attempt := t.job.attempt(t.job.seen.Load())
	attempt.AwaitDelay = true
	if t.Term, err = t.job.candidate.Acquire(ctx, attempt); err != nil {
		return !candidate.IsContended(err) || !t.isHolderRunning(ctx), err
	}
	last, err := t.readLastRun(ctx, giveUpAt)
	switch t.lastRun = last.BeginAt(t.tick, t.gate.settings.Identity, t.Epoch, time.Now()); {
	case candidate.IsNoPermission(err):
		t.unrecorded = true // Only MinHold now keeps other processes from running this tick.
		return false, nil
	case err != nil:
	case t.isCoveredBy(last):
		_ = t.Release(ctx)
		return false, fmt.Errorf("%s has run it at %s: %w", last.Identity, last.Start.Format(time.RFC3339), t.Refusal())
	default:
		t.job.seen.Store(t.lastRun.Fence)
		if err = t.job.Write(ctx, t.Term, t.lastRun); err == nil {
			return false, nil
		}
	}
	_ = t.Release(ctx)
	return true, fmt.Errorf("%w: %w", redlock.ErrNotAcquired, err)
}

// readLastRun repeats a read that times out, so that one late reply does not cost the lease.
func (t *Turn) readLastRun(ctx context.Context, giveUpAt time.Time) (LastRun, error) {
	for {
		sent := time.Now()
		last, err := t.job.Read(ctx)
		if !candidate.IsLate(err) || !t.Held() || time.Now().After(giveUpAt) || !AwaitRetry(ctx, sent) {
			return last, err
		}
	}
}

// isCoveredBy reports whether the last run counts as the run of this tick, and records that in seen. One run covers at most one local tick.
func (t *Turn) isCoveredBy(last LastRun) bool {
	return last.Tick.After(t.since) && t.job.seen.Swap(last.Fence) != last.Fence
}

// isHolderRunning reports whether the lease belongs to a run, and not to an attempt whose reply was lost.
func (t *Turn) isHolderRunning(ctx context.Context) bool {
	h, _ := candidate.Read(ctx, t.gate.settings.Manager, t.job.candidate.Keys)
	if h.HolderIdentity == candidate.UnknownHolder { // The holder uses format 1, which records no runs.
		return true
	}
	last, err := t.job.Read(ctx)
	return candidate.IsNoPermission(err) || t.isCoveredBy(last) || h.Held() && h.Epoch == last.Fence
}

// Finish records the result of the run, and lets the lease end when MinHold has passed. It does not wait for MinHold.
func (t *Turn) Finish(ctx context.Context, result error) (err error) {
	if !t.unrecorded && t.Held() {
		// No decision depends on the recorded end, so the write must not delay a shutdown.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstTickTimeout)
		defer cancel()
		err = t.job.Write(ctx, t.Term, t.lastRun.Finish(result, time.Now()))
	}
	if errors.Is(err, redlock.ErrLockLost) {
		return t.Release(ctx)
	}
	return errors.Join(err, t.Lock.UnlockAfter(ctx, time.Until(t.tick.Add(t.gate.minHold))))
}
