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

// runner runs a command in the terms of one candidate.
type runner struct {
	runOptions
	g     *globals
	redis *conn.Connection
	lease string // namespace/name
	args  []string

	lastRunKey string
	lastRun    runs.LastRun // with --once
	elector    *election.Elector
	claimed    atomic.Bool // with --once: by lead or by giveUp, which decides the result
	started    boottime.Instant

	end     context.CancelFunc // of the candidate
	decided sync.Once          // result
	result  error
}

// run returns when the command has run once, or when ctx ends. The error has the exit code.
func run(ctx context.Context, g *globals, o runOptions, name string, args []string) (err error) {
	defer catchHangUps()()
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
	if err := r.awaitRedis(ctx); err != nil {
		return err
	}
	config := election.Config{
		Manager: r.redis.Manager, Namespace: g.namespace, Name: name, Identity: r.identity,
		LeaseDuration:   r.leaseDuration,
		RenewDeadline:   r.leaseDuration - time.Millisecond, // the watchdog ends the command before
		RetryPeriod:     candidate.ProportionalRetryPeriod(r.leaseDuration),
		ReleaseOnCancel: true,
		Priority:        int(o.priority),
		HealthCheck:     check,
		QuorumFencing:   true,
		ProofOfDeath:    r.proofOfDeath,
		Logger:          g.log,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(term context.Context) { r.lead(ctx, term) },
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
	r.redis.NoteSilentNodes()
	if r.once {
		var watching sync.WaitGroup
		defer func() { end(); watching.Wait() }()
		watching.Go(func() { r.limitWait(candidacy) })
	}
	if err := r.elector.Run(candidacy); err != nil {
		return err
	}
	r.finish(context.Cause(ctx)) // unless the command has
	return r.result
}

// catchHangUps keeps SIGHUP from ending a follower until release is called. Without a terminal, the signal asks a service to reload.
// It is not ignored, because the command would inherit that.
func catchHangUps() (release func()) {
	hangUps := make(chan os.Signal, 1)
	if !watchdog.HasTerminal() && !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(hangUps, syscall.SIGHUP)
	}
	return func() { signal.Stop(hangUps) }
}

// finish ends the candidate. run returns the first result.
func (r *runner) finish(result error) {
	r.decided.Do(func() { r.result = result })
	r.end()
}

// lead runs the command in a term, unless ctx has ended. It returns when the command and all processes that it started have ended.
func (r *runner) lead(ctx, term context.Context) {
	if r.once && (!r.claimed.CompareAndSwap(false, true) || !r.beginRun(term)) {
		candidate.From(term).SetEffect(wire.DropEntry)
		return
	}
	if ctx.Err() != nil { // a signal has arrived since the lease was acquired
		return
	}
	signals := catchSignals()
	defer signal.Stop(signals)
	began := boottime.Now()
	epoch, _ := election.EpochFrom(term)
	command, err := watchdog.Start(watchdog.Options{
		Args: r.args,
		Env: []string{
			"REDLOCK_EPOCH=" + strconv.FormatUint(epoch, 10), "REDLOCK_LEASE=" + r.lease, "REDLOCK_IDENTITY=" + r.identity,
		},
		LeaseDuration: r.leaseDuration,
		Grace:         r.grace,
	}, r.validUntil())
	if err != nil {
		r.finish(err)
		return
	}
	interrupted := r.supervise(ctx, term, command, signals)
	result := command.Result()
	lost := result.Lost || errors.Is(context.Cause(term), election.ErrLost)
	if endedByItself := !lost && !interrupted && term.Err() == nil; endedByItself {
		candidate.From(term).SetResult(fmt.Sprint("exit code ", result.Code))
	}
	if r.once && !lost {
		r.finishRun(term, began, result)
	}
	switch {
	case result.Error != "" && !lost:
		r.finish(exitError{errors.New(result.Error), result.Code})
	case lost && r.once:
		r.finish(exitError{fmt.Errorf("the lease %s was lost: the command was ended", r.lease), exitLost})
	case r.once, interrupted, result.Code != 0 && isClosedPipe(unix.Stdout): // it would fail again and again
		r.finish(exitStatus(result.Code))
	default:
		r.g.log.Info("Command ended: waiting for the next turn", "lease", r.lease, "epoch", epoch, "exitCode", result.Code, "lost", lost)
		_ = r.elector.StepDown(term) // others may lead; it fails only if the lease is lost
	}
}

// quitTime is how soon after SIGQUIT a command must end to count as stopped by it. Others only print their state, such as a JVM.
const quitTime = 10 * time.Minute

// catchSignals returns a channel with the signals that are only for the command. Call it before the command starts.
func catchSignals() chan os.Signal {
	signals := make(chan os.Signal, 16)
	for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2} {
		if !signal.Ignored(sig) {
			signal.Notify(signals, sig)
		}
	}
	return signals
}

// supervise tells the watchdog of renewals until the command has ended. It reports whether redlock was told to end, or a signal that
// it passed on has ended the command. That is so after SIGQUIT, with which some services are stopped, and when the terminal is closed.
//
// The first SIGINT or SIGTERM ends ctx, and its cause has the later ones. So none is missed that arrives before the command starts,
// and none is passed on twice.
func (r *runner) supervise(ctx, term context.Context, command *watchdog.Command, signals <-chan os.Signal) (interrupted bool) {
	renewals := time.NewTicker(r.leaseDuration / 60)
	defer renewals.Stop()
	var passed syscall.Signal
	var quit time.Time // when SIGQUIT was passed on
	hasTerminal, hungUp := watchdog.HasTerminal(), false
	pass := func(sig os.Signal) {
		passed = sig.(syscall.Signal)
		hungUp = hungUp || passed == syscall.SIGHUP && hasTerminal
		if passed == syscall.SIGQUIT {
			quit = time.Now()
		}
		if !isFromTerminal(passed) {
			command.Signal(passed)
		}
	}
	var first interruption
	stopped, over := ctx.Done(), term.Done()
	for {
		select {
		case <-command.Done():
			return ctx.Err() != nil || hungUp || time.Since(quit) < quitTime ||
				passed != 0 && command.Result().Code == 128+int(passed) // also if the command has handled it
		case <-renewals.C:
			until := r.validUntil()
			if until.Until() < r.leaseDuration/20 { // the watchdog should have ended it by now
				command.Kill()
				continue
			}
			command.Extend(until)
		case sig := <-signals:
			pass(sig)
		case sig := <-first.later:
			pass(sig)
		case <-stopped:
			stopped = nil
			if errors.As(context.Cause(ctx), &first) {
				pass(first.signal)
			} else {
				command.Stop()
			}
		case <-over:
			over = nil
			switch cause := context.Cause(term); {
			case errors.Is(cause, election.ErrLost): // somebody else may lead
				command.Kill()
			case errors.Is(cause, election.ErrSteppedDown):
				command.Stop()
			}
		}
	}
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

// isFromTerminal reports whether a signal comes from a key of the terminal, such as Ctrl-C. The command then gets it too.
func isFromTerminal(sig syscall.Signal) bool {
	if sig != syscall.SIGINT && sig != syscall.SIGQUIT {
		return false
	}
	tty, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOCTTY, 0)
	if err != nil {
		return false
	}
	defer unix.Close(tty)
	foreground, err := unix.IoctlGetInt(tty, unix.TIOCGPGRP)
	return err == nil && foreground == syscall.Getpgrp()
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
