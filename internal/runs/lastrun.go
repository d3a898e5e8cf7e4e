// Package runs keeps the last run of a job in Redis, for package cronjob, the modules for schedulers, and the command.
package runs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Outcome says how a run has ended.
type Outcome string

const (
	Running   Outcome = "running" // or its process has died
	Succeeded Outcome = "succeeded"
	Failed    Outcome = "failed"
	Cancelled Outcome = "cancelled" // by a request to stop it
	Ended     Outcome = "ended"     // its result is unknown

	// Interrupted is never stored in the last run, which stays Running so that it is taken over.
	Interrupted Outcome = "interrupted"
)

// Run is one run of a job. Its times are by the clock of its process.
type Run struct {
	Tick     time.Time `json:"tick,omitzero"`
	Identity string    `json:"identity,omitempty"`
	Fence    uint64    `json:"fence,omitempty"`
	Attempt  int       `json:"attempt,omitempty"` // from 1 for each tick
	Start    time.Time `json:"start,omitzero"`
	End      time.Time `json:"end,omitzero"`
	Outcome  Outcome   `json:"outcome,omitempty"` // "" before the first run
	Error    string    `json:"error,omitempty"`
	ExitCode *int      `json:"exitCode,omitempty"` // of a command

	Retried int       `json:"retried,omitempty"` // of the attempts, those that have followed a failure
	RetryAt time.Time `json:"retryAt,omitzero"`  // if it has failed, and is repeated

	// Unscheduled says that a command or another scheduler has run a job of package cronjob between two ticks.
	Unscheduled bool `json:"unscheduled,omitempty"`

	// Triggered says that the Tick is the time of a trigger, and none of the schedule.
	Triggered bool `json:"triggered,omitempty"`
}

// LastRun is what Redis knows of a job.
type LastRun struct {
	Run
	Through     time.Time `json:"through,omitzero"` // ticks up to this time are accounted for, except the one that is Waiting
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	LastMissed  time.Time `json:"lastMissed,omitzero"` // a tick

	// Only package cronjob stores these, and formats before 8 drop them.
	Created     time.Time     `json:"created,omitzero"`     // the first Through of this record
	Next        time.Time     `json:"next,omitzero"`        // the tick after Through, if there is one
	Zone        string        `json:"zone,omitempty"`       // of the replica that has stored Next
	ScheduledAt time.Time     `json:"scheduledAt,omitzero"` // when that replica began; zero if Next is unknown
	Offset      time.Duration `json:"offset,omitempty"`     // from a tick to its run

	// Likewise, and formats before 9 drop them.
	Since       time.Time  `json:"since,omitzero"`       // Job.Since
	Suspend     bool       `json:"suspend,omitempty"`    // Job.Suspend of the replica that has stored Next
	Suspension  Suspension `json:"suspension,omitzero"`  // the latest of the Control that a replica has seen
	TriggeredAt time.Time  `json:"triggeredAt,omitzero"` // see triggersThrough

	// Likewise, and formats before 11 drop them.
	Waiting    time.Time `json:"waiting,omitzero"`     // a tick that was due when the job was changed, and has not begun
	Fault      string    `json:"fault,omitempty"`      // of the Schedule, which is why there is no Next
	AskedAt    time.Time `json:"askedAt,omitzero"`     // a replica with an older schedule asks whether any has this one
	AnsweredAt time.Time `json:"answeredAt,omitzero"`  // when one last had it
	FirstFence uint64    `json:"firstFence,omitempty"` // of the job's first run
	Forgotten  Forgotten `json:"forgotten,omitzero"`   // the former job with this name

	// CountedAgo is the time since the start of the last run that counts for redlock run --within, or 0. It is stored as the TTL of
	// the key, so that no clocks are compared.
	CountedAgo time.Duration `json:"-"`
}

const (
	// Keep is the TTL of the key at the start of a run that counts.
	Keep = 30 * 24 * time.Hour

	maxError = 500 // bytes
)

// IsEmpty reports whether no job is stored. One may have been forgotten.
func (r LastRun) IsEmpty() bool { return r == LastRun{Forgotten: r.Forgotten} }

// FirstTick returns the earliest tick that is not accounted for, or the zero Time.
func (r LastRun) FirstTick() time.Time { return cmp.Or(r.Waiting, r.Next) }

// IsScheduled reports whether package cronjob runs the job, in format 8 or later.
func (r LastRun) IsScheduled() bool { return !r.ScheduledAt.IsZero() || !r.Created.IsZero() }

// Begin returns r with a new run.
func (r LastRun) Begin(tick time.Time, identity string, epoch uint64, now time.Time) LastRun {
	if r.IsScheduled() {
		r.TriggeredAt = cmp.Or(r.triggersThrough(), time.Unix(0, 0).UTC()) // never zero, so that a trigger can wait for the first run
		r.FirstFence = r.firstFence(epoch)
	}
	former := r.Run
	r.Run = Run{Tick: tick, Identity: identity, Fence: epoch, Attempt: 1, Start: now, Outcome: Running}
	if tick.Equal(former.Tick) {
		r.Attempt, r.Retried, r.Triggered = former.Attempt+1, former.Retried, former.Triggered
		if !former.RetryAt.IsZero() {
			r.Retried++
		}
	}
	if r.CountedAgo = 0; tick.After(r.Through) && !r.Triggered {
		r.Through = tick
	}
	return r
}

// BeginTriggered returns r with the run for a trigger.
func (r LastRun) BeginTriggered(at time.Time, identity string, epoch uint64, now time.Time) LastRun {
	tick := at.In(now.Location())
	if now.Before(at) { // the clock of the caller is ahead
		tick = now
	}
	r.TriggeredAt, r.FirstFence, r.CountedAgo = at, r.firstFence(epoch), 0
	r.Run = Run{Tick: tick, Identity: identity, Fence: epoch, Attempt: 1, Start: now, Outcome: Running, Triggered: true}
	return r
}

// firstFence returns the FirstFence that r has once a run with this epoch has begun.
func (r LastRun) firstFence(epoch uint64) uint64 {
	if r.Outcome == "" {
		return epoch
	}
	return r.FirstFence
}

// maxEarly is how far the clock of a crontab may be ahead.
const maxEarly = 30 * time.Second

// BeginAt is Begin for a process that knows only when its scheduler has called it. If package cronjob runs the job too, the run
// stands for that one's next tick, or for none. It never shifts the ticks.
func (r LastRun) BeginAt(called time.Time, identity string, epoch uint64, now time.Time) LastRun {
	if r.ScheduledAt.IsZero() {
		return r.Begin(called, identity, epoch, now)
	}
	if tick := r.Next; !tick.IsZero() && tick.Sub(called) <= min(maxEarly, tick.Sub(r.Through)/2) {
		r.Next, r.Zone, r.ScheduledAt = time.Time{}, "", time.Time{}
		return r.Begin(tick, identity, epoch, now)
	}
	between := r.Begin(called, identity, epoch, now)
	between.Through, between.Unscheduled = r.Through, true
	return between
}

// Takeovers returns how often the tick of r has been taken over.
func (r Run) Takeovers() int { return r.Attempt - 1 - r.Retried }

// HasStopped reports whether the process of r has noted its end, with or without a result. If it is still Running then, it was
// interrupted, and its process has not died.
func (r Run) HasStopped() bool { return !r.End.IsZero() }

// HasResult reports whether r has returned by itself.
func (r Run) HasResult() bool { return r.HasStopped() && r.Outcome != Running }

// ErrUnknown is the result of a run that its scheduler does not tell.
var ErrUnknown = errors.New("the result is unknown")

// ErrStopped is the result of a run that was stopped by a request.
var ErrStopped = errors.New("the run was stopped by a request")

// Finish returns r with the result of its run.
func (r LastRun) Finish(result error, now time.Time) LastRun {
	switch r.End = now; result {
	case nil:
		r.Outcome, r.LastSuccess = Succeeded, now
	case ErrUnknown:
		r.Outcome = Ended
	case ErrStopped:
		r.Outcome = Cancelled
	default:
		text := result.Error()
		r.Outcome, r.Error = Failed, strings.ToValidUTF8(text[:min(len(text), maxError)], "")
	}
	return r
}

// Read returns the last run at key, or the zero LastRun.
func Read(ctx context.Context, m *redlock.Manager, key string) (r LastRun, err error) {
	value, ttl, err := m.Load(ctx, key)
	if err != nil || value == "" {
		return r, err
	}
	if !strings.HasPrefix(value, "{") || json.Unmarshal([]byte(value), &r) != nil { // format 1 has only the identity
		r = LastRun{Run: Run{Identity: value, Outcome: Ended, Start: time.Now().Add(ttl - Keep).Round(time.Second)}}
	}
	if ttl > 0 && !r.IsEmpty() {
		r.CountedAgo = max(Keep-ttl, 1)
	}
	return r, nil
}

// Write stores r at key in a term. It tries for as long as the lease is held, and ctx lasts.
func Write(ctx context.Context, t *candidate.Term, key string, r LastRun) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	// A full Redis renews the lease for ever, and stores nothing.
	for begin, end := time.Now(), t.Lock.ValidUntil(); ; {
		ttl := time.Duration(0)
		if r.CountedAgo > 0 {
			ttl = max(Keep-r.CountedAgo-time.Since(begin), time.Millisecond)
		}
		err := t.Lock.Store(ctx, key, string(value), ttl)
		if !errors.Is(err, redlock.ErrInconclusive) || candidate.IsForbidden(err) || time.Now().After(end) || !backoff.Sleep(ctx, backoff.Jittered(retryDelay)) {
			return err
		}
	}
}

const retryDelay = 200 * time.Millisecond
