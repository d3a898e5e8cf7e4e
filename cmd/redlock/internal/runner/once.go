//go:build linux || darwin

package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// beginRun records the start of the run in this term. begun is false if the command has run already, or if an error leaves that open.
func (r *runner) beginRun(leading context.Context, term *candidate.Term) (begun bool, _ error) {
	last, err := runs.Read(leading, r.redis.Manager, r.lastRunKey)
	end := time.Now().Add(r.LeaseDuration)
	for err != nil && !candidate.IsNoPermission(err) && time.Now().Before(end) && backoff.Sleep(leading, r.LeaseDuration/60) {
		last, err = runs.Read(leading, r.redis.Manager, r.lastRunKey)
	}
	switch ago := countedAgo(last); {
	case r.Within == 0:
	case err != nil:
		return false, exit.WithCode(exit.Unreachable, err)
	case ago > 0 && ago < r.started.Elapsed()+r.Within:
		r.logSkipped(last.Identity, ago)
		return false, nil
	}
	r.lastRun = last.BeginAt(r.started.Time(), r.Identity, term.Epoch, time.Now())
	ctx, cancel := context.WithTimeout(leading, r.redis.Timeout)
	defer cancel()
	_ = runs.Write(ctx, term, r.lastRunKey, r.lastRun) // Only the recorded end keeps other machines from running the command.
	return true, nil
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
func (r *runner) finishRun(term *candidate.Term, began boottime.Instant, result ending) {
	var failure error
	if result.Code != 0 {
		failure = errors.New(cmp.Or(result.Error, fmt.Sprint("exit code ", result.Code)))
	}
	ended := r.lastRun.Finish(failure, time.Now())
	ended.ExitCode = &result.Code
	if r.Within > 0 && result.counts() {
		ended.CountedAgo = began.Elapsed()
	}
	// While Redis is away, signals end redlock: the command has ended.
	defer time.AfterFunc(r.redis.Timeout, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) }).Stop()
	if err := runs.Write(context.Background(), term, r.lastRunKey, ended); err != nil && ended.CountedAgo > 0 {
		r.Log.Error(err, "The run could not be stored: another machine may run the command again", "lease", r.lease)
	}
}

// counts reports whether other machines skip the command after this run. A command that was told to end may be incomplete. But one that
// has reached its time limit would hang on the next machine too.
func (e ending) counts() bool {
	// With exit.NotAcquired, which is EX_TEMPFAIL, the command asks that another machine try.
	completed := e.Signal == 0 && e.Error == "" && e.Code != exit.NotAcquired
	return e.isOverTime || completed && (e.Code == 0 || !e.wasToldToEnd)
}

// logSkipped logs that the command is skipped. It also prints that at a terminal, but not under cron, which would send it by mail.
func (r *runner) logSkipped(by string, ago time.Duration) {
	r.Log.Info("Nothing to do: the command has already run", "lease", r.lease, "by", by, "ago", ago.String())
	if isInteractive() {
		fmt.Fprint(r.Stderr, output.Line(fmt.Sprintf("redlock: nothing to do: %s has run %s %v ago, see --within", by, r.lease, ago.Round(time.Second))))
	}
}

func isInteractive() bool {
	info, err := os.Stderr.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
