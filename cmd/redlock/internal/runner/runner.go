//go:build linux || darwin

package runner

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
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/watchdog"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// RunWatchdog runs the watchdog if this process was started as one, and reports whether it was.
func RunWatchdog() bool {
	if os.Args[0] != watchdog.Name {
		return false
	}
	watchdog.Main()
	return true
}

// ReapInContainer removes the orphans of a container until stop is called, if this is its first process.
func ReapInContainer() (stop func()) {
	if os.Getpid() != 1 {
		return func() {}
	}
	return watchdog.ReapOrphans()
}

// runner runs a command in the terms of one candidate.
type runner struct {
	Config
	redis *conn.Connection
	// lease is "namespace/name".
	lease string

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

// Run returns when the command has run once, or when ctx ends. The error has the exit code.
func Run(ctx context.Context, cfg Config) error {
	defer shieldFollower()()
	r := &runner{Config: cfg, started: boottime.Now()}
	keys := candidate.KeysOf(r.Namespace, r.Name)
	check, err := settings.HealthCheck(r.HealthURL)
	if err != nil {
		return err
	}
	r.lastRunKey = keys.LastRun
	if r.lease = r.Name; r.Namespace != "" {
		r.lease = r.Namespace + "/" + r.Name
	}
	r.Identity = cmp.Or(r.Identity, candidate.DefaultJobIdentity())
	if r.redis, err = r.RedisFlags.OpenWithoutPing(r.Log); err != nil {
		return exit.UsageError(err)
	}
	defer r.redis.Close()
	defer watchdog.ReapOrphans()()
	if err := r.awaitRedis(ctx); err != nil {
		return err
	}
	config := election.Config{
		Manager: r.redis.Manager, Namespace: r.Namespace, Name: r.Name, Identity: r.Identity,
		LeaseDuration:   r.LeaseDuration,
		RenewDeadline:   r.LeaseDuration - time.Millisecond, // The watchdog ends the command before this deadline.
		RetryPeriod:     candidate.ProportionalRetryPeriod(r.LeaseDuration),
		ReleaseOnCancel: true,
		Priority:        int(r.Priority),
		HealthCheck:     check,
		QuorumFencing:   true,
		ProofOfDeath:    r.ProofOfDeath,
		Logger:          r.Log,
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
		return exit.UsageError(err)
	}
	candidacy, end := context.WithCancel(ctx)
	defer end()
	r.end = end
	if err := status.RefuseOtherType(ctx, r.redis.Manager, keys); err != nil {
		return err
	}
	r.redis.RecordSilentNodes()
	if r.Once {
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

// finish stops the elector. The first call sets the result of Run.
func (r *runner) finish(result error) {
	r.decided.Do(func() { r.result = result })
	r.end()
}

// lead runs the command in a term, unless ctx has ended. It returns when the command and all its child processes have ended. leading is the
// context of the term. If isDone is true, redlock must exit with err.
func (r *runner) lead(ctx, leading context.Context, term *candidate.Term) (isDone bool, err error) {
	if r.Once {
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
	restoreSignals := r.Signals.Divert(signals)
	defer restoreSignals()
	if ctx.Err() != nil { // A signal has arrived since the lease was acquired.
		return false, nil
	}
	term.SetRemedy("let the command exit at SIGTERM, or lower --grace")
	began := boottime.Now()
	epoch, _ := election.EpochFrom(leading)
	command, err := watchdog.Start(watchdog.Options{
		Args: r.Args,
		Env: []string{
			"REDLOCK_EPOCH=" + strconv.FormatUint(epoch, 10), "REDLOCK_LEASE=" + r.lease, "REDLOCK_IDENTITY=" + r.Identity,
		},
		LeaseDuration: r.LeaseDuration,
		Grace:         r.Grace,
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
		return true, exit.WithCode(end.Code, errors.New(end.Error))
	case end.Lost && r.Once:
		return true, exit.WithCode(exit.Lost, fmt.Errorf("the lease %s was lost: the command was ended", r.lease))
	case r.Once, end.isInterrupted, end.Code != 0 && isClosedPipe(unix.Stdout): // With a closed pipe, every restart would fail too.
		return true, exit.Status(end.Code)
	default:
		if end.Lost && end.Signal == syscall.SIGKILL {
			output.Warn(r.Log, fmt.Sprintf("the lease %s was lost or not renewed in time, so redlock has killed its command", r.lease))
		}
		r.Log.Info("Command ended: waiting for the next turn", "lease", r.lease, "epoch", epoch, "exitCode", end.Code, "lost", end.Lost)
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
		output.Warn(r.Log, describeLeftovers(r.lease, end.Leftovers))
	}
	if r.Once {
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
