package redlock

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// lease records what was sent to the nodes under one token, and so what may still arrive there. It is safe for
// concurrent use.
type lease struct {
	lock     *Lock
	token    string
	tokenArg wire.Arg // Commands take the token in this form.

	witness  *Witness  // witness is nil without a lock delay.
	exchange *exchange // exchange is nil unless the Lock belongs to a candidate.

	entry  *historyEntry // entry is nil without WithIdentity.
	stores atomic.Uint64 // stores counts the calls of Lock.Store.

	mu               sync.Mutex
	nodes            []leaseOnNode // The index is that of the node.
	noticeSuppressed bool          // The release of this lease is not published.
}

// leaseOnNode is what a lease may have left on one node.
type leaseOnNode struct {
	// createCommand is the latest command that creates the key. It is nil once the node has answered.
	createCommand *transport.Command

	create      createState      // create is the state of that command.
	guardPassed bool             // Config.RestartGuard has accepted the node since that command was sent.
	lostCreates int              // This many earlier commands or copies count as lost on the way, and may still be executed.
	sentAt      boottime.Instant // The latest command was sent at this time.
	ttl         time.Duration    // The latest command gives the key this TTL.
	onAnswered  func()           // onAnswered is called once, when the latest command is answered.
	answered    int              // This many commands that create the key have been answered.
	expiry      boottime.Instant // Everything that was sent so far must have expired at this time.
}

// createState is what is known of a command that creates the key.
type createState uint8

const (
	createExecuted createState = iota // The key may be there.
	createPending                     // The command may still be executed.
	createRefused                     // The key was there already.
	createDropped                     // The command was not executed, and never will be.
)

func newLease(lock *Lock, n int) *lease {
	l := &lease{lock: lock, nodes: make([]leaseOnNode, n), token: wire.NewToken()}
	l.tokenArg, l.witness = l.token, lock.opts.witness
	l.exchange, l.entry = lock.exchange, newHistoryEntry(lock.opts.identity, lock.exchange.request().Copy)
	return l
}

// createSent records a command that creates the key on node i, before it is sent. It reports false, and the command
// must not be sent, while an earlier one may still be executed: a release could not tell which of them it has deleted.
// A command counts as lost on the way when its TTL has passed.
func (l *lease) createSent(i int, c *transport.Command, from boottime.Instant, ttl time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := &l.nodes[i]
	if n.create == createPending {
		if from.Sub(n.sentAt) < n.ttl {
			return false
		}
		n.lostCreates++
	}
	n.createCommand, n.create, n.guardPassed = c, createPending, false
	n.sentAt, n.ttl = from, ttl
	n.extendExpiry(from, ttl)
	return true
}

// createAnswered records the reply to c, which creates the key on node i. After most errors c may still be executed.
func (l *lease) createAnswered(i int, c *transport.Command, denied bool, err error) {
	l.mu.Lock()
	n := &l.nodes[i]
	if n.createCommand != c {
		l.mu.Unlock()
		return // c counted as lost, and another command was sent.
	}
	n.createCommand = nil
	n.answered++
	if c.Repeated() {
		n.lostCreates++
	}
	switch {
	case denied:
		n.create = createRefused
	case err == nil:
		n.create = createExecuted
	case transport.NotExecuted(err):
		n.create = createDropped
	}
	answered := n.onAnswered
	n.onAnswered = nil
	l.mu.Unlock()
	if answered != nil {
		answered()
	}
}

// createsAnswered returns how many commands that create the key on node i are answered.
func (l *lease) createsAnswered(i int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[i].answered
}

// withdrawCreates keeps commands that create the key, and have not been sent yet, from being sent.
func (l *lease) withdrawCreates() {
	for i := range l.nodes {
		if c := l.unansweredCreate(i); c != nil && c.Withdraw() {
			l.createAnswered(i, c, false, transport.ErrWithdrawn)
		}
	}
}

// unansweredCreate returns the command that creates the key on node i, or nil if it is answered.
func (l *lease) unansweredCreate(i int) *transport.Command {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[i].createCommand
}

// stopRepeats keeps the command that creates the key on node i from being repeated. It reports false if another copy may still arrive,
// and releaseAnswered would not know of it.
func (l *lease) stopRepeats(i int, node *transport.Node) bool {
	c := l.unansweredCreate(i)
	return node.CanProcess() && (c == nil || c.StopRepeats())
}

// onCreateAnswered calls f once the command that creates the key on node i is answered. It reports false, and does
// nothing, if that has happened.
func (l *lease) onCreateAnswered(i int, f func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes[i].createCommand == nil {
		return false
	}
	l.nodes[i].onAnswered = f
	return true
}

// mayExist reports whether this lease may have the key on node i.
func (l *lease) mayExist(i int) bool {
	s := l.createState(i)
	return s == createExecuted || s == createPending
}

// setGuardPassed records that Config.RestartGuard accepted node i after it got the lease.
func (l *lease) setGuardPassed(i int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes[i].guardPassed = true
}

func (l *lease) hasPassedGuard(i int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[i].guardPassed
}

// ignoreRefusals makes nodes that refused the lease count as if they may have it.
func (l *lease) ignoreRefusals() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.nodes {
		if n := &l.nodes[i]; n.create == createRefused {
			n.create = createExecuted
		}
	}
}

// renewSent records a renewal on every node, before it is sent.
func (l *lease) renewSent(from boottime.Instant, ttl time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.nodes {
		l.nodes[i].extendExpiry(from, ttl)
	}
}

// extendExpiry records a TTL that was sent. The extra time covers the delay until the TTL begins on the server, and a slow
// clock there.
func (n *leaseOnNode) extendExpiry(from boottime.Instant, ttl time.Duration) {
	if end := from.Add(ttl + ttl/10 + time.Second); end.After(n.expiry) {
		n.expiry = end
	}
}

// suppressNotice keeps the release of this lease from being published. No majority had the lease, so nobody waits for
// its release. But others may wait for the real holder on the same channel: the message would wake them, and by undoing
// their own failed attempts they would wake each other without end.
func (l *lease) suppressNotice() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.noticeSuppressed = true
}

// noticeChannel returns the channel on which the release is published, or "".
func (l *lease) noticeChannel() any {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.noticeSuppressed {
		return ""
	}
	return l.lock.channelArg
}

// createState returns the state of the latest command that creates the key on node i.
func (l *lease) createState(i int) createState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[i].create
}

// releaseAnswered records the answer of node i to a release, and reports whether the lease is settled there: no command
// of it can still arrive. before is the createState when the release was sent. A command that was pending then may be
// executed after the release, even if it is answered before.
func (l *lease) releaseAnswered(i int, before createState, deleted bool, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := &l.nodes[i]
	if err != nil && !transport.IsWrongType(err) {
		return n.create == createDropped
	}
	if deleted && n.create == createPending {
		n.create = createExecuted
	}
	return (deleted || before != createPending) && n.lostCreates == 0
}

// sinceExpiry returns how long ago everything that was sent to node i must have expired. It is negative before that.
func (l *lease) sinceExpiry(i int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[i].expiry.Elapsed()
}
