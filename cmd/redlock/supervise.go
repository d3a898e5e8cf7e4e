//go:build linux || darwin

package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/boottime"
)

// quitTime is how soon after SIGQUIT a command must end to count as stopped by the signal. A JVM, for example, only prints its state.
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
// The first SIGINT or SIGTERM ends ctx, and only then are the later signals read. So no signal is missed before the command starts,
// and no signal is passed on twice.
func (r *runner) supervise(ctx, leading context.Context, command *watchdog.Command, signals <-chan os.Signal) (interrupted bool) {
	renewals := time.NewTicker(r.leaseDuration / 60)
	defer renewals.Stop()
	var passed syscall.Signal
	var quit time.Time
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
	var later <-chan os.Signal
	stopped, over := ctx.Done(), leading.Done()
	for {
		select {
		case <-command.Done():
			return ctx.Err() != nil || hungUp || time.Since(quit) < quitTime ||
				passed != 0 && command.Result().Code == 128+int(passed) // A command that handles the signal may exit with this code too.
		case <-renewals.C:
			until := r.validUntil()
			if until.Until() < r.leaseDuration/20 { // The watchdog should have ended the command by now.
				command.Kill()
				continue
			}
			command.Extend(until)
		case sig := <-signals:
			pass(sig)
		case sig := <-later:
			pass(sig)
		case <-stopped:
			stopped = nil
			var first interruption
			if errors.As(context.Cause(ctx), &first) {
				later = r.g.laterSignals
				pass(first.signal)
			} else {
				command.Stop()
			}
		case <-over:
			over = nil
			switch cause := context.Cause(leading); {
			case errors.Is(cause, election.ErrLost): // Another machine may lead already.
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
