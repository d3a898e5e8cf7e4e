//go:build linux || darwin

package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// ending is how a command has ended, and why.
type ending struct {
	watchdog.Result

	isInterrupted bool // A signal has told redlock to exit.
	wasToldToEnd  bool // The command got a request to end, so its work may be incomplete.
	isOverTime    bool // The command was ended at --time-limit. Code and Error say so.
}

// supervise passes signals on, and tells the watchdog of renewals, until all processes of the command have ended. Of the signals, only
// SIGTERM begins the end of the term, because the command may handle the others and work on.
func (r *runner) supervise(leading context.Context, command *watchdog.Command, signals <-chan os.Signal) ending {
	renewals := time.NewTicker(r.LeaseDuration / 60)
	defer renewals.Stop()
	var limit <-chan time.Time
	if r.TimeLimit > 0 {
		limit = time.After(r.TimeLimit)
	}
	passed, isPastLimit := newPassedSignals(watchdog.HasTerminal()), false
	term := candidate.From(leading)
	for over, stepDown := leading.Done(), term.Lease.ReleaseRequested(); ; {
		select {
		case <-command.Done():
			result := command.Result()
			result.Lost = result.Lost || errors.Is(context.Cause(leading), election.ErrLost)
			return r.endingOf(result, passed, isPastLimit, time.Now())
		case <-renewals.C:
			until := r.validUntil()
			if until.Until() < r.LeaseDuration/20 { // The watchdog should have ended the command by now.
				command.Kill()
				continue
			}
			command.Extend(until)
		case received := <-signals:
			sig := received.(syscall.Signal)
			hasReachedJob := isFromTerminal(sig)
			passed.add(sig, hasReachedJob, time.Now())
			command.Signal(sig, hasReachedJob)
			if sig == syscall.SIGTERM {
				term.Stop(fmt.Errorf("%w: %w", candidate.ErrStopping, interrupt.Cause{Signal: sig}))
			}
		case <-stepDown: // After SIGTERM, leading has ended already and cannot tell of it.
			stepDown = nil
			command.Stop()
		case <-limit:
			isPastLimit = true
			command.Stop()
		case <-over:
			over = nil
			switch cause := context.Cause(leading); {
			case errors.Is(cause, election.ErrLost): // Another machine may lead already.
				command.Kill()
			case !errors.As(cause, new(interrupt.Cause)): // The sender of SIGTERM decides how long the command may take.
				command.Stop()
			}
		}
	}
}

// endingOf explains a result. A command that was ended at its time limit has failed, even if it exited with 0.
func (o *Options) endingOf(result watchdog.Result, passed *passedSignals, isPastLimit bool, now time.Time) ending {
	isInterrupted := passed.meanExit(result, now)
	end := ending{
		Result:        result,
		isInterrupted: isInterrupted,
		wasToldToEnd:  result.Stopped || isInterrupted || passed.has(syscall.SIGINT),
		isOverTime:    isPastLimit && result.Stopped,
	}
	if end.isOverTime {
		end.Code, end.Error = exit.TimeLimit, fmt.Sprintf("the command ran longer than --time-limit %v, and was ended", o.TimeLimit)
	}
	return end
}

// describeLeftovers returns the warning for processes that were ended because their command had exited.
func describeLeftovers(lease string, leftovers map[int]string) string {
	const maxNamed = 5
	var names []string
	for _, pid := range slices.Sorted(maps.Keys(leftovers)) {
		names = append(names, fmt.Sprintf("%s (pid %d)", leftovers[pid], pid))
	}
	if len(names) > maxNamed {
		names = append(names[:maxNamed], fmt.Sprintf("and %d more", len(names)-maxNamed))
	}
	return fmt.Sprintf("the command of %s has exited, so redlock has ended what it left running: %s. "+
		"Keep that work in the foreground, or end the script with wait", lease, strings.Join(names, ", "))
}

// validUntil returns the end of the lease's validity. It reads the clock first, so that it is not too late if the machine is suspended
// in between.
func (r *runner) validUntil() boottime.Instant {
	now := boottime.Now()
	if until := r.elector.ValidUntil(); !until.IsZero() {
		return now.Add(until.Sub(now.Mono()))
	}
	return now
}
