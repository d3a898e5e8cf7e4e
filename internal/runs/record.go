// Package runs keeps the record of a job's last run in Redis, for package cronjob, the modules for schedulers, and the command.
package runs

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock"
)

// Outcome says how a run has ended.
type Outcome string

const (
	Running   Outcome = "running" // or its process has died
	Succeeded Outcome = "succeeded"
	Failed    Outcome = "failed"
	Ended     Outcome = "ended" // its result is unknown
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
}

// Record is what Redis knows of a job.
type Record struct {
	Run
	Through     time.Time `json:"through,omitzero"` // ticks up to this time have begun, were missed, or are older than the job
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	LastMissed  time.Time `json:"lastMissed,omitzero"` // a tick

	// CountedAgo is the time since the start of the last run that counts for redlock run --within, or 0. It is stored as the TTL of
	// the key, so that no clocks are compared.
	CountedAgo time.Duration `json:"-"`
}

const (
	// Keep is the TTL of a record at the start of a run that counts.
	Keep = 30 * 24 * time.Hour

	maxError = 500 // bytes
)

// Begin returns r with a new run.
func (r Record) Begin(tick time.Time, identity string, lock *redlock.Lock, now time.Time) Record {
	attempt := 1
	if tick.Equal(r.Tick) {
		attempt += r.Attempt
	}
	r.Run = Run{Tick: tick, Identity: identity, Fence: lock.FencingToken(), Attempt: attempt, Start: now, Outcome: Running}
	r.Through, r.CountedAgo = tick, 0
	return r
}

// ErrUnknown is the result of a run that its scheduler does not tell.
var ErrUnknown = errors.New("the result is unknown")

// Finish returns r with the result of its run.
func (r Record) Finish(result error, now time.Time) Record {
	switch r.End = now; result {
	case nil:
		r.Outcome, r.LastSuccess = Succeeded, now
	case ErrUnknown:
		r.Outcome = Ended
	default:
		text := result.Error()
		r.Outcome, r.Error = Failed, strings.ToValidUTF8(text[:min(len(text), maxError)], "")
	}
	return r
}

// Read returns the record at key, or the zero Record.
func Read(ctx context.Context, m *redlock.Manager, key string) (r Record, err error) {
	value, ttl, err := m.Load(ctx, key)
	if err != nil || value == "" {
		return r, err
	}
	if !strings.HasPrefix(value, "{") || json.Unmarshal([]byte(value), &r) != nil { // format 1 has only the identity
		r = Record{Run: Run{Identity: value, Outcome: Ended, Start: time.Now().Add(ttl - Keep).Round(time.Second)}}
	}
	if ttl > 0 {
		r.CountedAgo = max(Keep-ttl, 1)
	}
	return r, nil
}

// Write stores r at key. It tries for as long as the lease is held, and ctx lasts.
func Write(ctx context.Context, lock *redlock.Lock, key string, r Record) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	// A full Redis renews the lease for ever, and stores nothing.
	for begin, end := time.Now(), lock.ValidUntil(); ; {
		ttl := time.Duration(0)
		if r.CountedAgo > 0 {
			ttl = max(Keep-r.CountedAgo-time.Since(begin), time.Millisecond)
		}
		err := lock.Store(ctx, key, string(value), ttl)
		if !errors.Is(err, redlock.ErrInconclusive) || IsForbidden(err) || time.Now().After(end) || !backoff.Sleep(ctx, backoff.Jittered(retryDelay)) {
			return err
		}
	}
}

const retryDelay = 200 * time.Millisecond

// IsForbidden reports whether the Redis user lacks a right.
func IsForbidden(err error) bool {
	return anyNode(err, func(err error) bool { return redis.HasErrorPrefix(err, "NOPERM") })
}

// IsClosed reports whether the Manager or a client is closed.
func IsClosed(err error) bool {
	return errors.Is(err, redlock.ErrClosed) || anyNode(err, func(err error) bool { return errors.Is(err, redis.ErrClosed) })
}

// IsContended reports whether another process has the lease, or may still have it.
func IsContended(err error) bool {
	var q *redlock.QuorumError
	return errors.As(err, &q) && q.Contended()
}

func anyNode(err error, is func(error) bool) bool {
	var q *redlock.QuorumError
	return errors.As(err, &q) && slices.ContainsFunc(slices.Collect(maps.Values(q.NodeErrors)), is)
}
