//go:build chaos && linux

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

const electionName = "chaos"

func renewDeadline(ttl time.Duration) time.Duration { return ttl * 7 / 10 }
func retryPeriod(ttl time.Duration) time.Duration   { return ttl / 5 }

// candidacy is what a candidate's process does.
type candidacy struct {
	order

	mu  sync.Mutex
	out *json.Encoder
}

// claim is an Elector's, or a Lock's, to one lease.
type claim struct {
	floor   floor
	asked   atomic.Int64              // when the latest attempt to take the lease began
	current func() uint64             // the epoch under which it leads at this moment, 0 if it does not
	resign  func(ctx context.Context) // gives the lease back; ctx is that of the work
}

// highest is the FenceFloor.
func (cl *claim) highest(ctx context.Context) (uint64, error) {
	cl.asked.Store(now())
	return cl.floor.highest(ctx)
}

// candidate takes part until the process is told to end, and returns its exit status.
func candidate(line string) int {
	c := &candidacy{out: json.NewEncoder(os.Stdout)}
	if err := json.Unmarshal([]byte(line), &c.order); err != nil {
		return fail(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	defer c.reportUsage()()
	c.say(event{What: begins})
	if err := c.run(ctx); err != nil {
		return fail(err)
	}
	return 0
}

func fail(err error) int {
	fmt.Fprintln(os.Stderr, "chaos:", err)
	return 1
}

func (c *candidacy) run(ctx context.Context) error {
	logger := funcr.New(func(_, line string) { fmt.Fprintln(os.Stderr, line) }, funcr.Options{LogTimestamp: true, Verbosity: 1})
	if c.Kind == byEverything { // An hour of details would be too much.
		logger = logger.V(1)
	}
	manager, closeAll, err := c.manager(logger)
	if err != nil {
		return err
	}
	defer closeAll()
	switch c.Kind {
	case byEverything:
		return c.runEverything(ctx, manager, logger)
	case byShards:
		return c.runMember(ctx, manager, logger)
	case byLeaderElector:
		return c.runLeaderElectors(ctx, manager, manager.Quorum() > 1, logger)
	default:
		return c.runElector(ctx, manager, manager.Quorum() > 1, logger)
	}
}

func (c *candidacy) runElector(ctx context.Context, m *redlock.Manager, quorum bool, logger logr.Logger) error {
	cl := &claim{floor: c.Floor}
	elector, err := election.New(election.Config{
		Manager:         m,
		Name:            electionName,
		Identity:        c.Name,
		LeaseDuration:   c.TTL,
		RenewDeadline:   renewDeadline(c.TTL),
		RetryPeriod:     retryPeriod(c.TTL),
		ReleaseOnCancel: true,
		QuorumFencing:   quorum,
		FenceFloor:      cl.highest,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				if epoch, ok := election.EpochFrom(ctx); ok {
					c.lead(ctx, epoch, cl)
				} else {
					c.fault("leads without an epoch")
				}
			},
			OnStoppedLeading: func() { c.stopped(cl) },
		},
		Logger: logger,
	})
	if err != nil {
		return err
	}
	cl.current, cl.resign = elector.Epoch, func(ctx context.Context) { _ = elector.StepDown(ctx) } // if it is not lost
	return elector.Run(ctx)
}

// runLeaderElectors runs one LeaderElector after the other, since each gives up when it has lost the lease.
func (c *candidacy) runLeaderElectors(ctx context.Context, m *redlock.Manager, quorum bool, logger logr.Logger) error {
	ctx = klog.NewContext(ctx, logger)
	for ctx.Err() == nil {
		cl := &claim{floor: c.Floor}
		lock, err := resourcelock.New(resourcelock.Config{
			Manager:       m,
			Name:          electionName,
			Identity:      c.Name,
			LeaseDuration: c.TTL,
			QuorumFencing: quorum,
			FenceFloor:    cl.highest,
			FastHandover:  true,
			Logger:        logger,
		})
		if err != nil {
			return err
		}
		run, cancel := lock.Context(ctx)
		cl.current, cl.resign = lock.Epoch, func(context.Context) { cancel() }
		elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock:            lock,
			LeaseDuration:   c.TTL,
			RenewDeadline:   renewDeadline(c.TTL),
			RetryPeriod:     retryPeriod(c.TTL),
			ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) {
					if epoch := lock.Epoch(); epoch != 0 { // 0 if it was lost before it began
						c.lead(ctx, epoch, cl)
					}
				},
				OnStoppedLeading: func() { c.stopped(cl) },
			},
		})
		if err != nil {
			return err
		}
		elector.Run(run)
		cancel()
	}
	return nil
}

// lead is the work of one term: it looks all the time whether it leads, and takes a while to stop when it is asked to.
func (c *candidacy) lead(ctx context.Context, epoch uint64, cl *claim) {
	err := cl.floor.raise(epoch)
	if cl.current() != epoch {
		return // it was lost before it began, perhaps long ago
	}
	if errors.Is(err, fs.ErrExist) && c.Forgetful {
		cl.resign(ctx)
		return
	}
	if err != nil {
		c.fault("leads with epoch %d: %v", epoch, err)
	}
	c.say(event{What: acquires, Epoch: epoch, Call: cl.asked.Load(), Return: now()})
	for ending := (<-chan time.Time)(nil); ; time.Sleep(look) {
		if !c.looks(epoch, cl) {
			return
		}
		select {
		case <-ending:
			return
		default:
		}
		if ending == nil && ctx.Err() != nil {
			if errors.Is(context.Cause(ctx), redlock.ErrLockLost) && c.looks(epoch, cl) {
				c.fault("is told that epoch %d is lost, and leads", epoch)
			}
			ending = time.After(rand.N(c.TTL / 2))
		}
	}
}

// looks reports whether the candidate leads with this epoch, and tells it.
func (c *candidacy) looks(epoch uint64, cl *claim) bool {
	call := now()
	if cl.current() != epoch {
		return false
	}
	c.say(event{What: leads, Epoch: epoch, Call: call, Return: now()})
	return true
}

func (c *candidacy) stopped(cl *claim) {
	if epoch := cl.current(); epoch != 0 {
		c.fault("has stopped leading, and leads with epoch %d", epoch)
	}
}

func (c *candidacy) fault(format string, args ...any) {
	c.say(event{What: wrong, Fault: fmt.Sprintf(format, args...)})
}

func (c *candidacy) say(e event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.out.Encode(e) // nobody hears it any more, which ends the process
}
