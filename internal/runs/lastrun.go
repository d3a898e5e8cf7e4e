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
	// Running also stays in the record if the run's process has died.
	Running   Outcome = "running"
	Succeeded Outcome = "succeeded"
	Failed    Outcome = "failed"
	// Cancelled means that a request has stopped the run.
	Cancelled Outcome = "cancelled"
	// Ended means that the result is unknown.
	Ended Outcome = "ended"

	// Interrupted is never stored in the record. An interrupted run stays Running there, so that a replica takes it over.
	Interrupted Outcome = "interrupted"
)

// Run is one run of a job. Its times are by the clock of its process.
type Run struct {
	Tick     time.Time `json:"tick,omitzero"`
	Identity string    `json:"identity,omitempty"`
	Fence    uint64    `json:"fence,omitempty"`
	// Attempt counts the runs of one tick, from 1.
	Attempt int       `json:"attempt,omitempty"`
	Start   time.Time `json:"start,omitzero"`
	End     time.Time `json:"end,omitzero"`
	// Outcome is empty before the first run.
	Outcome Outcome `json:"outcome,omitempty"`
	Error   string  `json:"error,omitempty"`
	// ExitCode is set only by redlock run --once.
	ExitCode *int `json:"exitCode,omitempty"`

	// Retried counts the attempts that followed a failure.
	Retried int `json:"retried,omitempty"`
	// RetryAt is when a failed run is repeated. It is zero if no retry follows.
	RetryAt time.Time `json:"retryAt,omitzero"`

	// Unscheduled says that a command or another scheduler has run a job of package cronjob between two ticks.
	Unscheduled bool `json:"unscheduled,omitempty"`

	// Triggered says that Tick is the time of a trigger, and not a tick of the schedule.
	Triggered bool `json:"triggered,omitempty"`
}

// LastRun is the record that Redis keeps for a job.
type LastRun struct {
	Run
	// Through is the time up to which all ticks are accounted for, except the Waiting tick.
	Through     time.Time `json:"through,omitzero"`
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	// LastMissed is the latest tick that was missed.
	LastMissed time.Time `json:"lastMissed,omitzero"`

	// Only package cronjob stores the next three groups of fields. Formats before 8 drop the first group.

	// Created is the first Through of this record.
	Created time.Time `json:"created,omitzero"`
	// Next is the first tick after Through, or zero.
	Next time.Time `json:"next,omitzero"`
	// Zone is the time zone of the replica that stored Next.
	Zone string `json:"zone,omitempty"`
	// ScheduledAt is when that replica got its schedule. It is zero if Next is unknown.
	ScheduledAt time.Time `json:"scheduledAt,omitzero"`
	// Offset is the delay from a tick to its run.
	Offset time.Duration `json:"offset,omitempty"`

	// Formats before 9 drop the next group.

	// Since is the Job.Since. Suspend is the Job.Suspend of the replica that stored Next.
	Since   time.Time `json:"since,omitzero"`
	Suspend bool      `json:"suspend,omitempty"`
	// Suspension is the latest Control.Suspension that a replica has seen.
	Suspension Suspension `json:"suspension,omitzero"`
	// TriggeredAt is the time up to which triggers have had their run.
	TriggeredAt time.Time `json:"triggeredAt,omitzero"`

	// Formats before 11 drop the next group.

	// Waiting is a tick that was due when the job was changed, and has not begun.
	Waiting time.Time `json:"waiting,omitzero"`
	// Fault says why a broken Schedule gives no Next.
	Fault string `json:"fault,omitempty"`
	// AskedAt is when a replica with an older schedule asked whether any replica still has the stored schedule.
	AskedAt time.Time `json:"askedAt,omitzero"`
	// AnsweredAt is when a replica last confirmed that it has the stored schedule.
	AnsweredAt time.Time `json:"answeredAt,omitzero"`
	// FirstFence is the fencing token of the job's first run.
	FirstFence uint64 `json:"firstFence,omitempty"`
	// Forgotten is the tombstone of the former job with this name.
	Forgotten Forgotten `json:"forgotten,omitzero"`

	// CountedAgo is the time since the start of the last run that counts for redlock run --within, or 0. It is stored as the TTL of
	// the key, so that no clocks are compared.
	CountedAgo time.Duration `json:"-"`
}

const (
	// Keep is the TTL of the key at the start of a run that counts for redlock run --within.
	Keep = 30 * 24 * time.Hour

	// maxError limits the stored text of an error, in bytes.
	maxError = 500
)

// IsEmpty reports whether r has no job. An empty record may still have the tombstone of a forgotten job.
func (r LastRun) IsEmpty() bool { return r == LastRun{Forgotten: r.Forgotten} }

// FirstTick returns the earliest tick that is not accounted for, or the zero Time.
func (r LastRun) FirstTick() time.Time { return cmp.Or(r.Waiting, r.Next) }

// IsScheduled reports whether package cronjob runs the job, in format 8 or later.
func (r LastRun) IsScheduled() bool { return !r.ScheduledAt.IsZero() || !r.Created.IsZero() }

// Begin returns r with a new run.
func (r LastRun) Begin(tick time.Time, identity string, epoch uint64, now time.Time) LastRun {
	if r.IsScheduled() {
		// TriggeredAt must not stay zero. Otherwise triggersThrough would fall back to Start, and drop a trigger that waits for this run.
		r.TriggeredAt = cmp.Or(r.triggersThrough(), time.Unix(0, 0).UTC())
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
	if now.Before(at) { // The clock of the trigger's sender is ahead.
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

// BeginAt is Begin for a process that knows only when its scheduler called it. If package cronjob runs the job too, the run covers the Next
// tick if that tick is due or near. Any other run is Unscheduled. BeginAt never shifts the ticks.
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

// HasStopped reports whether the run's process has recorded an end, with or without a result. A run that has stopped and is still Running
// was interrupted, but its process has not died.
func (r Run) HasStopped() bool { return !r.End.IsZero() }

// HasResult reports whether r has both an end and a final outcome.
func (r Run) HasResult() bool { return r.HasStopped() && r.Outcome != Running }

// ErrUnknown is the result of a run whose scheduler reports no result.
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
func Read(ctx context.Context, m *redlock.Manager, key string) (LastRun, error) {
	value, ttl, err := m.Load(ctx, key)
	if err != nil || value == "" {
		return LastRun{}, err
	}
	return Parse(value, ttl), nil
}

// Parse returns the last run in a stored value, whose key has this TTL.
func Parse(value string, ttl time.Duration) (r LastRun) {
	if !strings.HasPrefix(value, "{") || !decode(value, &r) || min(r.Attempt, r.Retried) < 0 { // Format 1 stores only the identity.
		r = LastRun{Run: Run{Identity: value, Outcome: Ended, Start: time.Now().Add(ttl - Keep).Round(time.Second)}}
	}
	if ttl > 0 && !r.IsEmpty() {
		r.CountedAgo = max(Keep-ttl, 1)
	}
	return r
}

// decode reports whether a value is valid JSON that can also be written back. Package json reads
// some times that it refuses to write, such as those with an offset of 24 hours.
func decode[T LastRun | Control](value string, into *T) bool {
	if json.Unmarshal([]byte(value), into) != nil {
		return false
	}
	_, err := json.Marshal(into)
	return err == nil
}

// Write stores r at key in a term. It retries until the current validity of the lease ends, or until ctx ends.
func Write(ctx context.Context, t *candidate.Term, key string, r LastRun) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	// The deadline is fixed here, because a Redis that is out of memory renews the lease for ever but refuses the write.
	for begin, end := time.Now(), t.Lock.ValidUntil(); ; {
		ttl := time.Duration(0)
		if r.CountedAgo > 0 {
			ttl = max(Keep-r.CountedAgo-time.Since(begin), time.Millisecond)
		}
		sent := time.Now()
		err := t.Lock.Store(ctx, key, string(value), ttl)
		if !errors.Is(err, redlock.ErrInconclusive) || candidate.IsNoPermission(err) || time.Now().After(end) || !AwaitRetry(ctx, sent) {
			return err
		}
	}
}

const retryDelay = 200 * time.Millisecond

// AwaitRetry spaces out the retries of a request that was last sent at this time. After a timeout
// it does not wait. It reports false if ctx ends.
func AwaitRetry(ctx context.Context, sent time.Time) bool {
	return ctx.Err() == nil && backoff.Sleep(ctx, backoff.Jittered(retryDelay)-time.Since(sent))
}
