package connect

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/wire"
)

const (
	// checkInterval is the time between two checks of where an address leads, while the process takes or holds leases.
	checkInterval = 5 * time.Second

	// idleInterval is how long a process without leases goes without a login before it checks. The interval is long because hosted services
	// throttle or bill logins.
	idleInterval = time.Minute
)

// pacer decides when a tracker checks its address. A lease on a former primary means a second leader, so a command that takes or renews a
// lease needs a check within the last checkInterval. A busy process checks in the background. After idling, the next lease command waits
// for a check.
//
// A pacer is a hook of the client, and is safe for concurrent use.
type pacer struct {
	// checkTimeout limits how long a command waits for a check, so that an outage of DNS costs no lease.
	checkTimeout time.Duration
	// wanted holds a value if a check was requested since the last check began.
	wanted chan struct{}

	// gate blocks lease commands until the channel is closed. It is nil while commands need not wait.
	gate atomic.Pointer[chan struct{}]
}

func newPacer(checkTimeout time.Duration) *pacer {
	return &pacer{checkTimeout: checkTimeout, wanted: make(chan struct{}, 1)}
}

// request asks for a check. Checks are at least checkInterval apart.
func (p *pacer) request() {
	select {
	case p.wanted <- struct{}{}:
	default:
	}
}

// run calls check whenever a check is due, until ctx ends. lastLogin returns when the client last made a connection. A login also shows
// where the address leads, so it postpones the check of an idle process.
//
// A check may call its argument to let waiting commands go ahead early.
func (p *pacer) run(ctx context.Context, check func(admit func()), lastLogin func() time.Time) {
	for began := time.Now(); backoff.Sleep(ctx, checkInterval-time.Since(began)); {
		select {
		case <-p.wanted:
			began = time.Now()
			check(func() {})
		default:
			began = p.checkAfterIdle(ctx, began, check, lastLogin)
		}
	}
}

// checkAfterIdle waits for the next lease command or for idleInterval, and then checks the address. Lease commands wait for that check, for
// at most checkTimeout. The result is the time at which the check began.
func (p *pacer) checkAfterIdle(ctx context.Context, lastCheck time.Time, check func(admit func()), lastLogin func() time.Time) (began time.Time) {
	gate := make(chan struct{})
	p.gate.Store(&gate)
	open := sync.OnceFunc(func() {
		p.gate.Store(nil)
		close(gate)
	})
	defer open()

	p.awaitRequest(ctx, lastCheck, lastLogin)
	began = time.Now()
	if ctx.Err() == nil {
		defer time.AfterFunc(p.checkTimeout, open).Stop()
		check(open)
	}
	return began
}

// awaitRequest waits until a check is requested, ctx ends, or idleInterval has passed without a check or a login.
func (p *pacer) awaitRequest(ctx context.Context, lastCheck time.Time, lastLogin func() time.Time) {
	for {
		idle := min(time.Since(lastCheck), time.Since(lastLogin()))
		if idle >= idleInterval {
			return
		}
		select {
		case <-time.After(idleInterval - idle):
		case <-p.wanted:
			return
		case <-ctx.Done():
			return
		}
	}
}

// admit blocks until the commands may be sent. A lease command also requests a check.
func (p *pacer) admit(ctx context.Context, commands ...redis.Cmder) {
	for _, cmd := range commands {
		if !wire.IsOfHolder(cmd.Args()) {
			continue
		}
		p.request()
		if gate := p.gate.Load(); gate != nil {
			select {
			case <-*gate:
			case <-ctx.Done():
			}
		}
		return
	}
}

func (p *pacer) DialHook(next redis.DialHook) redis.DialHook { return next }

func (p *pacer) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		p.admit(ctx, cmd)
		return next(ctx, cmd)
	}
}

func (p *pacer) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		p.admit(ctx, cmds...)
		return next(ctx, cmds)
	}
}
