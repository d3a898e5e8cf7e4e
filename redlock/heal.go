package redlock

import (
	"context"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// heal puts the lease back on the nodes that have refused the attempt a, such as a node that was away for longer than the TTL.
// At least one node must have confirmed the attempt, so that a lease that was deleted stays deleted. A majority is not needed: while
// the lease is valid nobody else holds it, and only a later renewal that a majority confirms within this validity extends it.
//
// It returns the function that sends the commands, if any. The caller holds Lock.mu, so that the end of the term finds them recorded.
func (t *term) heal(a *renewAttempt) (send func()) {
	isGone := a.votes.Granted == 0 || a.votes.Verdict() == quorum.Refused
	if a.votes.Refused == 0 || isGone {
		return nil
	}
	l, now := t.l, boottime.Now()
	var commands []*transport.Command
	for i, vote := range a.votes.Nodes {
		if !vote.Denied {
			continue
		}
		if t.lease.createsAnswered(i) != a.nodes[i].creates {
			continue // The node got the lease meanwhile, perhaps after the renewal. If it did not, the next renewal shows that.
		}
		c := &transport.Command{Ctx: context.Background(), Node: i, Handler: transport.HandlerFunc(t.onHealed)}
		c.SetNX(l.keyArg, t.value(), wire.Milliseconds(a.ttl))
		if t.lease.createSent(i, c, now, a.ttl) {
			commands = append(commands, c)
		}
	}
	return func() {
		for _, c := range commands {
			l.m.peers[c.Node].Submit(c)
		}
	}
}

func (t *term) onHealed(c *transport.Command, v any, err error) {
	l, put := t.l, v == "OK"
	t.lease.createAnswered(c.Node, c, false, err)
	if put && l.byAgreement() { // The node may have lost the counter as well.
		again := &transport.Command{Ctx: c.Ctx, Node: c.Node, Handler: transport.HandlerFunc(func(*transport.Command, any, error) {})}
		l.prepareAgree(again, t)
		l.m.peers[c.Node].Submit(again)
	}
	l.m.logAside(l.m.cfg.Logger.V(1), "Node had lost the lease", "key", l.key, "node", c.Node, "restored", put)
}
