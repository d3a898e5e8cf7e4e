package redlock

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// renewAttempt sends the command of a renewal to all nodes. Its fields are guarded by Lock.mu.
type renewAttempt struct {
	t    *term
	of   *renewal
	from boottime.Instant // from is taken before the first command is sent.
	ttl  time.Duration

	votes      votes
	commands   []transport.Command
	unanswered int             // This many nodes have not answered yet.
	nodes      []attemptOnNode // The index is that of the node.

	singleCommand [1]transport.Command
	singleNode    [1]attemptOnNode
}

// attemptOnNode is the state of an attempt on one node.
type attemptOnNode struct {
	answered bool          // The node has answered, or the client has given up.
	trusted  time.Duration // If the node says yes, the lease has at least this TTL there: see term.trustedTTL.
	creates  int           // lease.createsAnswered returned this number when the command was sent.
}

func (t *term) newAttempt(now boottime.Instant, ttl time.Duration) *renewAttempt {
	n := len(t.l.m.peers)
	a := &renewAttempt{t: t, of: t.renewal, from: now, ttl: ttl, unanswered: n}
	a.votes.Init(n)
	a.commands, a.nodes = a.singleCommand[:], a.singleNode[:]
	if n != 1 {
		a.commands, a.nodes = make([]transport.Command, n), make([]attemptOnNode, n)
	}
	ms := t.l.expiryArg
	if ttl != t.l.opts.expiry {
		ms = wire.Milliseconds(ttl)
	}
	for i := range a.commands {
		c := &a.commands[i]
		c.Node, c.Urgent, c.Handler = i, true, a
		c.Ctx, c.SendBefore = context.Background(), t.until.Mono()
		t.lease.prepareRenewal(c, ms, ttl+t.lease.exchange.margin(&t.l.m.cfg))
		a.nodes[i].trusted, a.nodes[i].creates = t.trustedTTL(i, ttl), t.lease.createsAnswered(i)
	}
	return a
}

// OnReply takes the answer of one node, which may come late.
func (a *renewAttempt) OnReply(c *transport.Command, v any, err error) {
	if transport.IsWrongType(err) {
		v, err = nil, nil // The key has another type, so the lease is gone.
	}
	if report, isOfCopy := wire.ParseReport(v); isOfCopy {
		if v = report.Result; a.t.lease.exchange.hasMoved(report) {
			v = nil
		}
	}
	if v == int64(2) { // The lease is renewed, and somebody has asked for its release.
		a.t.recordReleaseRequest()
		v = int64(1)
	}
	l, yes := a.t.l, v == int64(1)
	if yes && c.Unconfirmed() != nil {
		yes, err = false, c.Unconfirmed()
	}
	if yes && l.m.cfg.RestartGuard && !a.t.lease.hasPassedGuard(c.Node) {
		l.m.peers[c.Node].guard(c.Ctx, l, func(err error) { // The node may have got the lease after a restart.
			if err == nil {
				a.t.lease.setGuardPassed(c.Node)
			}
			a.recordAnswer(c, true, err)
		})
		return
	}
	a.recordAnswer(c, yes, err)
}

func (a *renewAttempt) recordAnswer(c *transport.Command, yes bool, err error) {
	t, node := a.t, c.Node
	t.l.mu.Lock()
	if !t.l.m.peers[node].SentOnce(c) || err != nil && !transport.NotExecuted(err) && !isGuarded(err) {
		t.recordMayArrive(node, a)
	}
	a.nodes[node].answered = true
	if a.unanswered--; a.unanswered == 0 {
		t.removeAnswered(a)
	}
	var then func()
	switch r := t.renewal; {
	case t.state != held:
	case r != nil && r.attempt == a:
		a.votes.Count(node, yes, err)
		then = t.decide(boottime.Now())
		t.reschedule()
	default:
		a.votes.Count(node, yes, err)
		then = t.decideLate(a)
	}
	t.l.mu.Unlock()
	if then != nil {
		then()
	}
}

// lateRenewals are the renewals that may still arrive at a node although the client has given up on them: for each TTL, when
// the latest was sent. An outage with many attempts needs no more memory than one with a single attempt.
type lateRenewals map[time.Duration]boottime.Instant

// recordMayArrive records that a may still arrive at a node. The caller holds Lock.mu.
func (t *term) recordMayArrive(node int, a *renewAttempt) {
	if t.late == nil {
		t.late = make([]lateRenewals, len(a.nodes))
	}
	if t.late[node] == nil {
		t.late[node] = make(lateRenewals)
	}
	if a.from.After(t.late[node][a.ttl]) {
		t.late[node][a.ttl] = a.from
	}
}

// trustedTTL returns the least TTL that the lease will have on a node after a renewal with ttl. It is shorter than ttl
// if the node has not answered an earlier renewal with a shorter TTL: that one may be executed after this one, even if
// it is answered before. The caller holds Lock.mu.
func (t *term) trustedTTL(node int, ttl time.Duration) time.Duration {
	for _, a := range t.unanswered {
		if !a.nodes[node].answered {
			ttl = min(ttl, a.ttl)
		}
	}
	if t.late != nil {
		for other := range t.late[node] {
			ttl = min(ttl, other)
		}
	}
	return ttl
}

// limitEarlier records that an attempt with ttl follows those in flight, so that their late answers promise no more than that. The
// caller holds Lock.mu.
func (t *term) limitEarlier(ttl time.Duration) {
	for _, a := range t.unanswered {
		for i := range a.nodes {
			a.nodes[i].trusted = min(a.nodes[i].trusted, ttl)
		}
	}
}

// trustedTTL returns the least TTL that the lease has on a majority, by the answers so far.
func (a *renewAttempt) trustedTTL() time.Duration {
	if len(a.nodes) == 1 {
		return a.nodes[0].trusted
	}
	ttls := make([]time.Duration, 0, len(a.nodes))
	for i, v := range a.votes.Nodes {
		if v.Answered && !v.Denied && v.Err == nil {
			ttls = append(ttls, a.nodes[i].trusted)
		}
	}
	return quorum.Reached(ttls, len(a.nodes))
}

// removeAnswered removes an attempt that every node has answered from the list. The caller holds Lock.mu.
func (t *term) removeAnswered(a *renewAttempt) {
	t.unanswered = slices.DeleteFunc(t.unanswered, func(u *renewAttempt) bool { return u == a })
}

// removeExpired removes the attempts that can no longer be executed from the list. The caller holds Lock.mu.
func (t *term) removeExpired(now boottime.Instant) {
	kept := t.unanswered[:0]
	for _, a := range t.unanswered {
		if now.Sub(a.from) < max(a.ttl, t.l.opts.expiry)+maxTransit {
			kept = append(kept, a)
		}
	}
	clear(t.unanswered[len(kept):])
	t.unanswered = kept
	for _, late := range t.late {
		maps.DeleteFunc(late, func(ttl time.Duration, from boottime.Instant) bool {
			return now.Sub(from) >= max(ttl, t.l.opts.expiry)+maxTransit
		})
	}
}
