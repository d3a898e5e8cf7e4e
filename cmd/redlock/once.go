//go:build linux || darwin

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// beginRun records the start of the run in this term. It ends the candidate instead if the command has run already.
func (r *runner) beginRun(term context.Context) (begun bool) {
	last, err := runs.Read(term, r.redis.Manager, r.lastRunKey)
	for end := time.Now().Add(r.leaseDuration); err != nil && !candidate.IsForbidden(err) && time.Now().Before(end) && backoff.Sleep(term, r.leaseDuration/60); {
		last, err = runs.Read(term, r.redis.Manager, r.lastRunKey)
	}
	switch ago := countedAgo(last); {
	case r.within == 0:
	case err != nil:
		r.finish(exitError{err, exitUnreachable})
		return false
	case ago > 0 && ago < r.started.Elapsed()+r.within:
		r.noteSkipped(last.Identity, ago)
		r.finish(nil)
		return false
	}
	t := candidate.From(term)
	r.lastRun = last.BeginAt(r.started.Time(), r.identity, t.Epoch, time.Now())
	ctx, cancel := context.WithTimeout(term, r.redis.Timeout)
	defer cancel()
	_ = runs.Write(ctx, t, r.lastRunKey, r.lastRun) // only the end keeps others from running
	return true
}

// countedAgo returns the time since the start of the last run that makes others skip the command, or 0. A job in Go stores its runs
// without a TTL, so only the clocks can tell their age.
func countedAgo(last runs.LastRun) time.Duration {
	if isOfGo := last.ExitCode == nil && last.HasResult(); isOfGo {
		return max(time.Since(last.Start), 1)
	}
	return last.CountedAgo
}

// finishRun records the result of the run that began at a time.
func (r *runner) finishRun(term context.Context, began boottime.Instant, result watchdog.Result) {
	var failure error
	if result.Code != 0 {
		failure = errors.New(cmp.Or(result.Error, fmt.Sprint("exit code ", result.Code)))
	}
	ended := r.lastRun.Finish(failure, time.Now())
	ended.ExitCode = &result.Code
	if r.within > 0 && isComplete(result, term.Err() != nil) {
		ended.CountedAgo = began.Elapsed()
	}
	// While Redis is away, signals end redlock: the command has ended.
	defer time.AfterFunc(r.redis.Timeout, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) }).Stop()
	if err := runs.Write(context.Background(), candidate.From(term), r.lastRunKey, ended); err != nil && ended.CountedAgo > 0 {
		r.g.log.Error(err, "The run could not be stored: another machine may run the command again", "lease", r.lease)
	}
}

// isComplete reports whether other machines can skip the command after this result. A command that was told to end may be incomplete.
func isComplete(result watchdog.Result, toldToEnd bool) bool {
	completed := result.Signal == 0 && result.Error == "" && result.Code != exitNotAcquired // EX_TEMPFAIL: another machine should try
	return completed && (result.Code == 0 || !toldToEnd)
}

// noteSkipped logs that the command is skipped. It also prints that at a terminal, but not under cron, which would send it by mail.
func (r *runner) noteSkipped(by string, ago time.Duration) {
	r.g.log.Info("Nothing to do: the command has already run", "lease", r.lease, "by", by, "ago", ago.String())
	if isInteractive() {
		fmt.Fprint(r.g.stderr, line(fmt.Sprintf("redlock: nothing to do: %s has run %s %v ago, see --within", by, r.lease, ago.Round(time.Second))))
	}
}

func isInteractive() bool {
	info, err := os.Stderr.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
