//go:build linux || darwin

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// runWatchdog runs the watchdog if this process was started as one, and reports whether it was.
func runWatchdog() bool {
	if os.Args[0] != watchdog.Name {
		return false
	}
	watchdog.Main()
	return true
}

// reapInContainer removes the orphans of a container until stop is called, if this is its first process.
func reapInContainer() (stop func()) {
	if os.Getpid() != 1 {
		return func() {}
	}
	return watchdog.ReapOrphans()
}

// runner runs a command in the terms of one candidate.
type runner struct {
	runOptions
	g     *globals
	redis *conn.Connection
	// lease is "namespace/name".
	lease string
	args  []string

	lastRunKey string
	// lastRun is used only with --once.
	lastRun runs.LastRun
	elector *election.Elector
	// claimed is used only with --once. Whichever of lead and giveUp sets it first decides the result.
	claimed atomic.Bool
	started boottime.Instant

	// end stops the elector.
	end context.CancelFunc
	// decided lets only the first call of finish set result.
	decided sync.Once
	result  error
}

// run returns when the command has run once, or when ctx ends. The error has the exit code.
func run(ctx context.Context, g *globals, o runOptions, name string, args []string) (err error) {
	defer shieldFollower()()
	r := &runner{runOptions: o, g: g, args: args, started: boottime.Now()}
	keys, err := g.candidateKeys(name)
	if err != nil {
		return err
	}
	check, err := healthCheck(o.healthURL)
	if err != nil {
		return err
	}
	r.lastRunKey = keys.LastRun
	if r.lease = name; g.namespace != "" {
		r.lease = g.namespace + "/" + name
	}
	r.identity = cmp.Or(r.identity, candidate.DefaultJobIdentity())
	if r.redis, err = g.redis.OpenWithoutPing(g.log); err != nil {
		return usageError(err)
	}
	defer r.redis.Close()
	defer watchdog.ReapOrphans()()
	if err := r.awaitRedis(ctx); err != nil {
		return err
	}
	config := election.Config{
		Manager: r.redis.Manager, Namespace: g.namespace, Name: name, Identity: r.identity,
		LeaseDuration:   r.leaseDuration,
		RenewDeadline:   r.leaseDuration - time.Millisecond, // The watchdog ends the command before this deadline.
		RetryPeriod:     candidate.ProportionalRetryPeriod(r.leaseDuration),
		ReleaseOnCancel: true,
		Priority:        int(o.priority),
		HealthCheck:     check,
		QuorumFencing:   true,
		ProofOfDeath:    r.proofOfDeath,
		Logger:          g.log,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(leading context.Context) {
				if isDone, err := r.lead(ctx, leading, candidate.From(leading)); isDone {
					r.finish(err)
				}
			},
			OnStoppedLeading: func() {},
		},
	}
	config.OnLeader = r.onLeader
	if r.elector, err = election.New(config); err != nil {
		return usageError(err)
	}
	candidacy, end := context.WithCancel(ctx)
	defer end()
	r.end = end
	if err := refuseOtherType(ctx, r.redis.Manager, keys); err != nil {
		return err
	}
	r.redis.RecordSilentNodes()
	if r.once {
		var watching sync.WaitGroup
		defer func() { end(); watching.Wait() }()
		watching.Go(func() { r.limitWait(candidacy) })
	}
	if err := r.elector.Run(candidacy); err != nil {
		return err
	}
	r.finish(context.Cause(ctx)) // If no result is set yet, a signal or a closed pipe has ended ctx.
	return r.result
}

// finish stops the elector. The first call sets the result of run.
func (r *runner) finish(result error) {
	r.decided.Do(func() { r.result = result })
	r.end()
}

// lead runs the command in a term, unless ctx has ended. It returns when the command and all its child processes have ended. leading is the
// context of the term. If isDone is true, redlock must exit with err.
func (r *runner) lead(ctx, leading context.Context, term *candidate.Term) (isDone bool, err error) {
	if r.once {
		if !r.claimed.CompareAndSwap(false, true) { // Whoever has set claimed also sets the result.
			term.SetEffect(wire.DropEntry)
			return false, nil
		}
		if begun, err := r.beginRun(leading, term); !begun {
			term.SetEffect(wire.DropEntry)
			return true, err
		}
	}
	signals := catchSignals()
	defer signal.Stop(signals)
	restoreSignals := r.g.signals.divert(signals)
	defer restoreSignals()
	if ctx.Err() != nil { // A signal has arrived since the lease was acquired.
		return false, nil
	}
	term.SetRemedy("let the command exit at SIGTERM, or lower --grace")
	began := boottime.Now()
	epoch, _ := election.EpochFrom(leading)
	command, err := watchdog.Start(watchdog.Options{
		Args: r.args,
		Env: []string{
			"REDLOCK_EPOCH=" + strconv.FormatUint(epoch, 10), "REDLOCK_LEASE=" + r.lease, "REDLOCK_IDENTITY=" + r.identity,
		},
		LeaseDuration: r.leaseDuration,
		Grace:         r.grace,
	}, r.validUntil())
	if err != nil {
		return true, err
	}
	end := r.supervise(leading, command, signals)
	restoreSignals()
	if ctx.Err() != nil { // The log is closed, or a signal has ended the command before supervise could read it.
		end.isInterrupted, end.wasToldToEnd = true, true
	}
	r.recordEnd(term, began, end)
	switch {
	case end.Error != "" && !end.Lost:
		return true, exitError{errors.New(end.Error), end.Code}
	case end.Lost && r.once:
		return true, exitError{fmt.Errorf("the lease %s was lost: the command was ended", r.lease), exitLost}
	case r.once, end.isInterrupted, end.Code != 0 && isClosedPipe(unix.Stdout): // With a closed pipe, every restart would fail too.
		return true, exitStatus(end.Code)
	default:
		if end.Lost && end.Signal == syscall.SIGKILL {
			r.g.warn(fmt.Sprintf("the lease %s was lost or not renewed in time, so redlock has killed its command", r.lease))
		}
		r.g.log.Info("Command ended: waiting for the next turn", "lease", r.lease, "epoch", epoch, "exitCode", end.Code, "lost", end.Lost)
		_ = r.elector.StepDown(leading) // StepDown fails only if the lease is lost.
		return false, nil
	}
}

// recordEnd tells the history, the log and the other machines how the command has ended, unless the lease is lost.
func (r *runner) recordEnd(term *candidate.Term, began boottime.Instant, end ending) {
	if end.Lost {
		return
	}
	endedByItself := !end.isInterrupted && !end.Stopped
	if endedByItself || end.isOverTime {
		term.SetResult(fmt.Sprint("exit code ", end.Code))
	}
	if endedByItself && len(end.Leftovers) > 0 {
		r.g.warn(describeLeftovers(r.lease, end.Leftovers))
	}
	if r.once {
		r.finishRun(term, began, end)
	}
}

// isClosedPipe reports whether a descriptor is a pipe that nobody reads any more.
func isClosedPipe(fd int) bool {
	var stat unix.Stat_t
	if unix.Fstat(fd, &stat) != nil || stat.Mode&unix.S_IFMT != unix.S_IFIFO {
		return false
	}
	pipe := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
	_, err := unix.Poll(pipe, 0)
	return err == nil && pipe[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}
