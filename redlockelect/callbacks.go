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

	startedHasReturned chan struct{}
	// finished counts the callbacks that have returned after the end of the term.
	finished atomic.Int32
}

func newCallbacks(user leaderelection.LeaderCallbacks, lock *kubelock.Lock) *callbacks {
	return &callbacks{user: user, lock: lock, startedHasReturned: make(chan struct{})}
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

func (c *callbacks) onStartedLeading(ctx context.Context) {
	c.user.OnStartedLeading(ctx)
	if ctx.Err() != nil { // A callback that returns earlier has left its work to other goroutines.
		c.finish()
	}
	close(c.startedHasReturned)
}

func (c *callbacks) onStoppedLeading() {
	c.lock.PrepareExit(c.startedHasReturned)
	c.user.OnStoppedLeading()
	c.finish()
}

// finish tells the lock when both callbacks have returned.
func (c *callbacks) finish() {
	if c.finished.Add(1) == 2 {
		c.lock.RecordReturn()
	}
}
