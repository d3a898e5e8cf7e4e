package redlockelect

import (
	"context"
	"sync/atomic"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kubelock"
)

// callbacks stand between client-go's elector and the callbacks of the program.
type callbacks struct {
	user        leaderelection.LeaderCallbacks
	lock        *kubelock.Lock
	retryPeriod time.Duration
	lastLeader  atomic.Pointer[string]

	// workStopped is closed when OnStartedLeading returns after the end of its context. A callback that returns earlier has left its
	// work to other goroutines, whose end we cannot see.
	workStopped chan struct{}
}

// onNewLeader gets leaders from the lock and from the elector, and reports each change once.
func (c *callbacks) onNewLeader(identity string) {
	last := c.lastLeader.Swap(&identity)
	if c.user.OnNewLeader != nil && (last == nil || *last != identity) {
		go c.user.OnNewLeader(identity) // As in client-go, the goroutine belongs to the program.
	}
}

func (c *callbacks) onStartedLeading(ctx context.Context) {
	c.user.OnStartedLeading(ctx)
	if ctx.Err() != nil {
		close(c.workStopped)
	}
}

// onStoppedLeading hands over before it calls the program, because most programs exit there. It does that only after a step-down,
// while the lease is valid. After a loss nothing may delay the exit, which may be all that stops the work.
func (c *callbacks) onStoppedLeading(t *candidate.Term) {
	if t.Lease != nil && t.Held() && t.SteppedDown() {
		select {
		case <-c.workStopped:
			c.lock.ReleaseStopped()
		case <-time.After(min(c.retryPeriod, time.Until(t.Lease.ValidUntil())/2)):
		}
	}
	c.user.OnStoppedLeading()
	select {
	case <-c.workStopped:
		c.lock.ReleaseStopped()
	default:
	}
}
