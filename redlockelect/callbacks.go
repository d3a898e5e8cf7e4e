package redlockelect

import (
	"context"
	"sync/atomic"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
)

// callbacks stand between client-go's elector and the callbacks of the program.
type callbacks struct {
	user       leaderelection.LeaderCallbacks
	lock       *kubelock.Lock
	lastLeader atomic.Pointer[string]

	work    chan kubelock.Work // work tells how OnStartedLeading has returned.
	stopped chan struct{}      // stopped is closed when OnStoppedLeading has returned.
}

func newCallbacks(user leaderelection.LeaderCallbacks, lock *kubelock.Lock) *callbacks {
	return &callbacks{user: user, lock: lock, work: make(chan kubelock.Work, 1), stopped: make(chan struct{})}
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

// onStartedLeading tells the lock what is known of the work. It has stopped when both callbacks have returned.
func (c *callbacks) onStartedLeading(ctx context.Context) {
	c.user.OnStartedLeading(ctx)
	if ctx.Err() == nil { // The callback has left its work to other goroutines.
		c.work <- kubelock.WorkIsHidden
		return
	}
	c.work <- kubelock.WorkHasReturned
	<-c.stopped
	c.lock.RecordWorkStopped()
}

func (c *callbacks) onStoppedLeading() {
	defer close(c.stopped)
	c.lock.PrepareExit(c.work)
	c.user.OnStoppedLeading()
}
