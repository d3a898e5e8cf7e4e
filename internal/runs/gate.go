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

// Gate decides which process runs a tick of a scheduler that tells neither the tick nor the schedule: a process skips its tick if
// another has begun a run since its previous one. It is safe for concurrent use.
type Gate struct {
	settings Settings
	minHold  time.Duration
	opened   time.Time

	mu   sync.Mutex
	jobs map[string]*gatedJob
}

type gatedJob struct {
	*Job
	previous time.Time     // the last tick of this process, or when it learned of the job; guarded by Gate.mu
	seen     atomic.Uint64 // the fencing token of the run for that tick
}

const (
	minExpiry = 10 * time.Millisecond // leaves time to renew a lease

	firstPatience = 5 * time.Second // at least, while the interval is unknown
	maxPatience   = time.Minute
	maxSlack      = time.Minute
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
	s.NoHistory = true // a lease that is left to expire after MinHold could not end its entry
	return &Gate{settings: s, minHold: cmp.Or(minHold, 500*time.Millisecond), opened: time.Now(), jobs: make(map[string]*gatedJob)}, nil
}

// Add says that the schedule of a job begins now. Otherwise it counts from NewGate.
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

	gate       *Gate
	job        *gatedJob
	tick       time.Time
	since      time.Time // a run of a later tick stands for this one
	lastRun    LastRun
	unrecorded bool // the Redis user has no right to the last run
}

// Enter is called at a tick. It returns a Turn that has the lease, or an error that is contended if the tick is another's. It retries
// other errors for half of the interval.
func (g *Gate) Enter(ctx context.Context, name string) (*Turn, error) {
	t := &Turn{gate: g, job: g.job(name, g.opened), tick: time.Now()}
	g.mu.Lock()
	interval := t.tick.Sub(t.job.previous)
	t.since, t.job.previous = t.job.previous.Add(min(interval/10, maxSlack)), t.tick // a run just after a tick is a late one for it
	g.mu.Unlock()
	patience := min(interval/2, maxPatience)
	if t.job.seen.Load() == 0 {
		patience = max(patience, firstPatience)
	}
	for {
		retry, err := t.try(ctx)
		if err == nil {
			return t, nil
		}
		if !retry || candidate.IsClosed(err) || ctx.Err() != nil {
			return nil, err
		}
		if time.Since(t.tick) >= patience || !backoff.Sleep(ctx, backoff.Jittered(retryDelay+time.Since(t.tick)/8)) {
			if candidate.IsContended(err) {
				err = fmt.Errorf("%w: its holder has begun no run: %v", redlock.ErrNotAcquired, err)
			}
			return nil, err
		}
	}
}

func (t *Turn) try(ctx context.Context) (retry bool, err error) {
	attempt := t.job.attempt(t.job.seen.Load())
	attempt.AwaitDelay = true
	if t.Term, err = t.job.candidate.Acquire(ctx, attempt); err != nil {
		return !candidate.IsContended(err) || !t.isHolderRunning(ctx), err
	}
	last, err := t.job.Read(ctx)
	switch t.lastRun = last.BeginAt(t.tick, t.gate.settings.Identity, t.Epoch, time.Now()); {
	case candidate.IsForbidden(err):
		t.unrecorded = true // only MinHold keeps others from running this tick
		return false, nil
	case err != nil:
	case t.isCoveredBy(last):
		_ = t.Release(ctx)
		return false, fmt.Errorf("%s has run it at %s: %w", last.Identity, last.Start.Format(time.RFC3339), t.Lock.Refusal())
	default:
		t.job.seen.Store(t.lastRun.Fence)
		if err = t.job.Write(ctx, t.Term, t.lastRun); err == nil {
			return false, nil
		}
	}
	_ = t.Release(ctx)
	return true, fmt.Errorf("%w: %w", redlock.ErrNotAcquired, err)
}

// isCoveredBy reports whether the last run stands for this tick. Each stands for one.
func (t *Turn) isCoveredBy(last LastRun) bool {
	return last.Tick.After(t.since) && t.job.seen.Swap(last.Fence) != last.Fence
}

// isHolderRunning reports whether the lease is that of a run, and not of an attempt whose reply was lost.
func (t *Turn) isHolderRunning(ctx context.Context) bool {
	h, _ := candidate.Read(ctx, t.gate.settings.Manager, t.job.candidate.Keys)
	if h.HolderIdentity == candidate.UnknownHolder { // a process of format 1, which records nothing
		return true
	}
	last, err := t.job.Read(ctx)
	return candidate.IsForbidden(err) || t.isCoveredBy(last) || h.Held() && h.Epoch == last.Fence
}

// Finish records the result of the run, and releases the lease at the end of MinHold. It does not wait for that.
func (t *Turn) Finish(ctx context.Context, result error) (err error) {
	if !t.unrecorded && t.Held() {
		// Nothing depends on this end, so it must not delay a shutdown.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstPatience)
		defer cancel()
		err = t.job.Write(ctx, t.Term, t.lastRun.Finish(result, time.Now()))
	}
	if errors.Is(err, redlock.ErrLockLost) {
		return t.Release(ctx)
	}
	return errors.Join(err, t.Lock.UnlockAfter(ctx, time.Until(t.tick.Add(t.gate.minHold))))
}
