// Package job tells jobs from elections, which have the same keys, and reads their runs.
package job

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// briefHold is how long a process of a job may hold the lease without a run, to read or write the last one. It allows for an
// AcquireTime in whole seconds.
const briefHold = 3 * time.Second

// Is reports whether a name is only a job: it has a last run, and no leader of an election holds its lease. last may be nil.
func Is(last *runs.Summary, h candidate.Holder) bool {
	if last == nil {
		return false
	}
	isOfLastRun := last.IsRunning || h.Epoch != 0 && h.Epoch == last.Fence
	return !h.Held() || isOfLastRun || time.Since(h.AcquireTime) < briefHold
}

// Runs returns the runs of a job, the oldest first. If the job keeps no history, or the Redis user may not read it, that is only
// the last one.
func Runs(ctx context.Context, m *redlock.Manager, keys candidate.Keys, last *runs.Summary) ([]redlock.Term, error) {
	terms, err := last.History(ctx, m, keys)
	if err != nil && !candidate.IsNoPermission(err) {
		return nil, err
	}
	all := append([]redlock.Term{}, terms...) // An empty list must not be null in JSON.
	isRecorded := len(all) > 0 && all[len(all)-1].Epoch >= last.Fence
	if isRecorded || last.Start.IsZero() {
		return all, nil
	}
	return append(all, termOf(last)), nil
}

// termOf returns the last run as the history would have it. If its end is unknown, it ends with its start.
func termOf(last *runs.Summary) redlock.Term {
	t := redlock.Term{Epoch: last.Fence, Identity: last.Identity, Start: last.Start.Local()}
	if last.IsRunning {
		return t
	}
	t.End, t.Reason = t.Start, redlock.EndReason(last.LastOutcome())
	if !last.End.IsZero() {
		t.End = last.End.Local()
	}
	return t
}

// IsRedlockRun reports whether redlock run holds the lease of a job. The command takes the lease through an election, so the leader of an
// election with the job's name looks like redlock run too.
func IsRedlockRun(ctx context.Context, m *redlock.Manager, keys candidate.Keys, h candidate.Holder, last runs.LastRun) bool {
	if !h.Held() {
		return false
	}
	if h.Ranked { // Every election since stored format 6 sets this, and no job in Go does.
		return true
	}
	// Elections count in Epoch, and jobs in Go count in Fence. A counter that cannot be read counts as 0.
	hasReached := func(counter string) bool {
		token, _ := m.LastToken(ctx, counter)
		return token >= h.Epoch
	}
	if !hasReached(keys.Epoch) {
		return false
	}
	// redlock epoch --raise raises both counters. Then only a schedule shows that the job is in Go.
	return !last.IsScheduled() || !hasReached(keys.Fence)
}
