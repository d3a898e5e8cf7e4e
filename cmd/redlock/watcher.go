package main

import (
	"context"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// maxHeldWait and maxVacantWait are the longest times between two reads, as in election.Watch. The watcher does not call
// election.Watch, which would miss short runs and take every holder for a run.
const maxHeldWait, maxVacantWait = time.Minute, time.Second

// watcher finds the changes of an election or a job. It decides with each read which of them the name is.
type watcher struct {
	manager *redlock.Manager
	name    scan.Name
	keys    candidate.Keys
	shown   *observation // shown is nil until the first change is shown.
}

// observation is the result of one read.
type observation struct {
	holder candidate.Holder // A job has a holder only during a run.
	last   *runs.Summary    // last is nil for an election, and for a job that was forgotten.
	isJob  bool
}

// follow calls show with each change, until ctx ends or show fails.
func (w *watcher) follow(ctx context.Context, show func(change) error) (failure error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	releases := candidate.Watch(w.manager, w.keys, candidate.DefaultRetryPeriod)
	defer releases.Close()
	_ = candidate.Follow(ctx, releases, maxHeldWait, maxVacantWait, func() (candidate.Holder, error) {
		s, isSettled, err := w.read(ctx)
		if isSettled && (w.shown == nil || !s.equal(*w.shown)) {
			if failure = show(w.changeTo(ctx, s)); failure != nil {
				stop()
			}
			w.shown = &s
		}
		if s.isJob { // A run may begin and end while its lease stays. Redis publishes nothing then, so the watcher polls.
			return candidate.Holder{}, err
		}
		return s.holder, err
	})
	return failure
}

// read returns what the name is now. That is not settled while the history still lacks the exit code of a command that has ended.
func (w *watcher) read(ctx context.Context) (_ observation, isSettled bool, _ error) {
	h, err := candidate.Read(ctx, w.manager, w.keys)
	if err != nil {
		return observation{}, false, err
	}
	last, err := runs.Summarize(ctx, w.manager, w.keys, h.Epoch)
	switch wasJob := w.shown != nil && w.shown.isJob; {
	case err != nil:
		return observation{}, false, err
	case last == nil && wasJob && !job.IsRedlockRun(ctx, w.manager, w.keys, h, runs.LastRun{}):
		return observation{isJob: true}, true, nil
	case !job.Is(last, h):
		return observation{holder: h}, true, nil
	case last.IsRunning:
		// If the epochs differ, the run has begun between the two reads.
		return observation{holder: h, last: last, isJob: true}, h.Epoch == last.Fence, nil
	default:
		awaitsExitCode := h.Epoch == last.Fence && job.IsRedlockRun(ctx, w.manager, w.keys, h, last.LastRun)
		return observation{last: last, isJob: true}, !awaitsExitCode, nil
	}
}

func (s observation) equal(other observation) bool {
	if s.isJob != other.isJob || !s.holder.SameTerm(other.holder) {
		return false
	}
	if s.isJob {
		return s.lastFence() == other.lastFence()
	}
	return s.holder.Advertised == other.holder.Advertised && s.holder.Rank == other.holder.Rank
}

func (s observation) lastFence() uint64 {
	if s.last == nil {
		return 0
	}
	return s.last.Fence
}

func (w *watcher) changeTo(ctx context.Context, s observation) change {
	h := s.holder
	c := change{
		Time: time.Now(), Identity: h.HolderIdentity, Epoch: h.Epoch, Advertised: h.Advertised, Rank: h.Rank, LastRun: s.last, isJob: s.isJob,
	}
	if !h.Held() && !s.isJob {
		c.KubernetesLease = orlease.Read(ctx, w.manager, w.name)
	}
	if !h.AcquireTime.IsZero() {
		c.Since = &h.AcquireTime
	}
	if w.shown != nil && w.shown.holder.Held() && !h.SameTerm(w.shown.holder) {
		c.Reason = w.reasonFor(ctx, w.shown.holder, s.last)
	}
	return c
}

// reasonFor returns why the term or run of ended is over, or "". last may be nil.
func (w *watcher) reasonFor(ctx context.Context, ended candidate.Holder, last *runs.Summary) redlock.EndReason {
	var terms []redlock.Term // The reason is optional, so errors do not matter.
	if last != nil {
		terms, _ = last.History(ctx, w.manager, w.keys)
	} else {
		terms, _ = w.manager.History(ctx, w.keys.Lease, w.keys.Epoch)
	}
	for _, t := range slices.Backward(terms) {
		if isTermOf(t, ended.HolderIdentity, ended.Epoch) && t.Reason != "" {
			return t.Reason
		}
	}
	if last != nil && last.Fence == ended.Epoch { // The job keeps no history, or has yet to release its lease.
		return redlock.EndReason(last.LastOutcome())
	}
	return ""
}
