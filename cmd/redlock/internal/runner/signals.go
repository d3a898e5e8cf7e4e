//go:build linux || darwin

package runner

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
)

// isOnlyForCommand reports whether redlock catches a signal only to pass it on. With the interrupt.Signals, these are the signals
// that tini passes on, as far as a Go program can.
func isOnlyForCommand(sig syscall.Signal, hasTerminal bool) bool {
	switch sig {
	case syscall.SIGKILL, syscall.SIGSTOP, syscall.SIGCHLD, syscall.SIGTTIN, syscall.SIGTTOU:
		return false
	case syscall.SIGABRT, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGILL, syscall.SIGSEGV, syscall.SIGSYS, syscall.SIGTRAP:
		return false // These report a fault of redlock itself.
	case syscall.SIGPIPE, syscall.SIGURG, syscall.SIGPROF:
		return false // A closed connection to Redis raises the first, and Go's runtime uses the others.
	case syscall.SIGTSTP, syscall.SIGCONT:
		return !hasTerminal // A shell stops and continues the whole job, and waits until redlock has stopped.
	default:
		return !slices.Contains(interrupt.Signals, os.Signal(sig))
	}
}

// catchSignals returns a channel with the signals that are only for the command. Call it before the command starts.
func catchSignals() chan os.Signal {
	signals := make(chan os.Signal, watchdog.LastSignal)
	var wanted []os.Signal
	hasTerminal := watchdog.HasTerminal()
	for sig := syscall.Signal(1); sig <= watchdog.LastSignal; sig++ {
		if isOnlyForCommand(sig, hasTerminal) && !signal.Ignored(sig) {
			wanted = append(wanted, sig)
		}
	}
	signal.Notify(signals, wanted...)
	return signals
}

// shieldFollower keeps SIGHUP from ending a follower, and SIGTSTP from stopping it, until release is called. Without a terminal, they
// ask a service to reload or to take no more work. They are not ignored, because the command would inherit that.
func shieldFollower() (release func()) {
	dropped := make(chan os.Signal, 1)
	for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGTSTP} {
		if !watchdog.HasTerminal() && !signal.Ignored(sig) {
			signal.Notify(dropped, sig)
		}
	}
	return func() { signal.Stop(dropped) }
}

// isFromTerminal reports whether the terminal has sent a signal to the whole job, as for Ctrl-C. Go does not tell the sender. So the
// first process of a container takes SIGQUIT and SIGWINCH for the stop signal of its image, which must not get lost.
func isFromTerminal(sig syscall.Signal) bool {
	mayBeStopSignal := sig == syscall.SIGQUIT || sig == syscall.SIGWINCH
	return (sig == syscall.SIGINT || mayBeStopSignal && os.Getpid() != 1) && watchdog.IsForeground()
}

// quitTime is how soon after SIGQUIT or SIGWINCH a command must end to count as stopped by it. A JVM, for example, only prints its state.
const quitTime = 10 * time.Minute

// passedSignals records the signals that one command got through redlock.
type passedSignals struct {
	hasTerminal bool
	lastAt      map[syscall.Signal]time.Time
	isFinal     bool // A signal has told redlock to exit, however the command ends.
}

func newPassedSignals(hasTerminal bool) *passedSignals {
	return &passedSignals{hasTerminal: hasTerminal, lastAt: make(map[syscall.Signal]time.Time)}
}

func (p *passedSignals) add(sig syscall.Signal, isFromTerminal bool, now time.Time) {
	p.lastAt[sig] = now
	isHangUp := sig == syscall.SIGHUP && p.hasTerminal
	p.isFinal = p.isFinal || sig == syscall.SIGTERM || sig == syscall.SIGINT && !isFromTerminal || isHangUp
}

func (p *passedSignals) has(sig syscall.Signal) bool { return !p.lastAt[sig].IsZero() }

// meanExit reports whether redlock must exit after this result, and not wait for its next turn.
func (p *passedSignals) meanExit(result watchdog.Result, now time.Time) bool {
	isRecent := func(sig syscall.Signal) bool { return p.has(sig) && now.Sub(p.lastAt[sig]) < quitTime }
	switch {
	case p.isFinal:
		return true
	case result.Stopped || result.Lost: // The command has outlived the signals.
		return false
	case p.has(syscall.SIGINT), isRecent(syscall.SIGQUIT):
		return true
	case isRecent(syscall.SIGWINCH) && !p.hasTerminal && result.Code == 0: // Apache is stopped in this way.
		return true
	default:
		return p.has(syscall.Signal(result.Code - 128)) // A command that handles a signal may exit with its code too.
	}
}
