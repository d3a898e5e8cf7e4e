package redlockelect

import (
	"context"
	"sync/atomic"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
)

// callbacks stand between client-go's elector and the callbacks of the program.
type callbacks struct {
	user       leaderelection.LeaderCallbacks
	lock       *kubelock.Lock
	lastLeader atomic.Pointer[string]

	// workStopped is closed when OnStartedLeading returns after the end of its context. A callback that returns earlier has left its
	// work to other goroutines, whose end we cannot see, and sets isWorkHidden.
	workStopped  chan struct{}
	isWorkHidden atomic.Bool

	// After workStopped and mayRelease, the goroutine of OnStartedLeading releases the lease, and closes released.
	mayRelease, released chan struct{}
}

func newCallbacks(user leaderelection.LeaderCallbacks, lock *kubelock.Lock) *callbacks {
	return &callbacks{
		user: user, lock: lock,
		workStopped: make(chan struct{}), mayRelease: make(chan struct{}), released: make(chan struct{}),
	}
}

// onNewLeader gets leaders from the lock and from the elector, and reports each change once.
func (c *callbacks) onNewLeader(identity string) {
	if !c.lock.IsIdentity(identity) {
		return
	}
	last := c.lastLeader.Swap(&identity)
	if c.user.OnNewLeader != nil && (last == nil || *last != identity) {
		go c.user.OnNewLeader(identity) // As in client-go, the goroutine belongs to the program.
	}
}

// onStartedLeading releases the lease when the work has stopped, which may be after the elector has returned.
func (c *callbacks) onStartedLeading(ctx context.Context) {
	c.user.OnStartedLeading(ctx)
	if ctx.Err() == nil {
		c.isWorkHidden.Store(true)
		return
	}
	close(c.workStopped)
	<-c.mayRelease
	c.lock.ReleaseStopped()
	close(c.released)
}

// onStoppedLeading prepares the handover before it calls the program, because most programs exit there. It does that only after a
// step-down. After a loss nothing may delay the exit, which may be all that stops the work.
func (c *callbacks) onStoppedLeading() {
	hasSteppedDown := c.lock.HasSteppedDown()
	if hasSteppedDown {
		c.limitWait()
	}
	close(c.mayRelease)
	if hasSteppedDown {
		c.awaitRelease()
	}
	c.user.OnStoppedLeading()
	c.awaitRelease()
}

// awaitRelease waits for the release if the work has stopped.
func (c *callbacks) awaitRelease() {
	select {
	case <-c.workStopped:
		<-c.released
	default:
	}
}

// quickStop is how long OnStoppedLeading waits for work that returns as soon as its context ends.
const quickStop = 100 * time.Millisecond

// limitWait lets the next leader begin after client-go's margin, unless the work stops quickly. If somebody has only asked for the
// step-down, there is no hurry, and work that we can see gets the whole rest of the lease.
func (c *callbacks) limitWait() {
	select {
	case <-c.workStopped:
	case <-time.After(quickStop):
		if c.isWorkHidden.Load() || c.lock.LacksAPIServer() {
			c.lock.ReleaseAfterMargin()
		}
	}
}
