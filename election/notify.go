package election

import (
	"context"
	"sync"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
)

// maxPending is the number of changes that wait for a slow callback. Then the oldest is dropped.
const maxPending = 64

// leaderNotifier knows who was last observed to lead, and calls OnLeader and OnNewLeader for every change, in order. Its goroutine
// runs while there are changes to report, so that nothing else waits for the callbacks. It is safe for concurrent use.
type leaderNotifier struct {
	// Either callback may be nil.
	onLeader    func(Leader)
	onNewLeader func(identity string)

	mu      sync.Mutex
	latest  Leader        // This is the last Leader that was queued.
	dropped bool          // It is true if drain has dropped latest before the callbacks got it.
	pending []Leader      // The oldest change comes first.
	idle    chan struct{} // It is closed when the goroutine ends, and is nil while none runs.

	// Only the goroutine uses these fields. They hold what it has last passed to onLeader and to onNewLeader.
	reported         Leader
	reportedIdentity string
}

// notify queues l for the callbacks, unless it equals the previous one. The zero Leader means that nobody leads.
func (n *leaderNotifier) notify(l Leader) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queue(l)
}

// advertise notifies of the value that t advertises, unless the end of t has been noted.
func (n *leaderNotifier) advertise(t *term, value string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.latest; l.isTerm(t) {
		l.Advertised = value
		n.queue(l)
	}
}

func (n *leaderNotifier) current() Leader {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.latest
}

// queue is notify for a caller that holds n.mu.
func (n *leaderNotifier) queue(l Leader) {
	if !n.dropped && l.equal(n.latest) {
		return
	}
	n.latest, n.dropped = l, false
	if n.onLeader == nil && n.onNewLeader == nil {
		return
	}
	if len(n.pending) == maxPending {
		n.pending = n.pending[1:]
	}
	n.pending = append(n.pending, l)
	if n.idle == nil {
		n.idle = make(chan struct{})
		go n.run(n.idle)
	}
}

func (n *leaderNotifier) run(idle chan struct{}) {
	defer close(idle)
	defer utilruntime.HandleCrashWithContext(context.Background())
	for {
		l, ok := n.next()
		if !ok {
			return
		}
		n.report(l)
	}
}

func (n *leaderNotifier) next() (l Leader, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.pending) == 0 {
		n.idle = nil
		return Leader{}, false
	}
	l, n.pending = n.pending[0], n.pending[1:]
	return l, true
}

// report calls the callbacks. If changes were dropped, l may equal the last reported one.
func (n *leaderNotifier) report(l Leader) {
	if n.onNewLeader != nil && l.Identity != "" && l.Identity != n.reportedIdentity {
		n.reportedIdentity = l.Identity
		n.onNewLeader(l.Identity)
	}
	if n.onLeader != nil && !l.equal(n.reported) {
		n.reported = l
		n.onLeader(l)
	}
}

// drain waits until all changes are reported, or until timeout. After a timeout the pending changes are dropped. The
// goroutine ends when the callback returns; nothing else can end it.
func (n *leaderNotifier) drain(timeout time.Duration) {
	n.mu.Lock()
	idle := n.idle
	n.mu.Unlock()
	if idle == nil {
		return
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-idle:
	case <-timer.C:
		n.mu.Lock()
		defer n.mu.Unlock()
		n.dropped = n.dropped || len(n.pending) > 0
		n.pending = nil
	}
}
