package redlock

import (
	"context"
	"strconv"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// byAgreement reports whether a majority agrees on the fencing token. Otherwise it comes from one counter, or from another store.
func (l *Lock) byAgreement() bool {
	return l.opts.agreed && l.m.Mode() == ModeRedlock && l.exchange.request().Copy == nil
}

// agree chooses the fencing token of the lease. With its grant, each node has stored the successor of the floor, unless
// its counter is higher. If the whole majority has stored it, it is agreed. Otherwise the token is the successor of the
// highest one that the nodes know. Every node that grants the lease, now or later, stores it, unless the lease has ended
// there, and the token is agreed when a majority has stored it.
//
// So tokens grow in the order of leases. Take any other lease: the majority that grants it and the majority that stores
// this token have a node in common. If that node stores our token first, its answer to the other lease is at least our
// token, and the other token exceeds it. If it grants the other lease first, our lease has ended there, and our token
// is not stored. A node may store a token although the RestartGuard does not count its grant: the token only binds what
// the node does later.
func (l *Lock) agree(ctx context.Context, a *acquisition) (*votes, error) {
	m, t := l.m, a.t
	agreed := t.fence == a.floor
	t.fence++
	if agreed {
		return &a.votes, nil
	}
	ph := new(phase)
	ph.init(m, l.timeout())
	ask := func(ans answer) {
		if !a.grants[ans.node].ok {
			ph.answer(ans)
			return
		}
		c := ph.command(ctx, ans.node, ph)
		c.SendBefore = time.Now().Add(ph.timeout) // The node may have granted late, so its time begins now.
		c.Replicated = true
		l.prepareAgree(c, t)
		m.peers[ans.node].Submit(c)
	}
	a.receivedMu.Lock()
	a.onLateAnswer = ask
	received := a.received
	a.receivedMu.Unlock()
	for _, ans := range received {
		ask(ans)
	}
	v := &ph.votes
	err := ph.collect(ctx, t.from.Add(l.acquisitionTime()).Until(), func(a answer) bool {
		if a.value == int64(1) {
			a.err = ph.commands[a.node].Unconfirmed()
		}
		return v.Count(a.node, a.value == int64(1), a.err) != quorum.Undecided
	})
	v.Close(ph.unanswered)
	return v, err
}

// prepareAgree makes c the command that stores the fencing token of t on a node. It may be repeated.
func (l *Lock) prepareAgree(c *transport.Command, t *term) {
	keys := []wire.Arg{l.keyArg, l.opts.counterKey}
	if w := l.opts.witness; w.mayRecord(c.Node) {
		keys = append(keys, w.keys[wire.RecordKey])
	}
	c.CallScript(wire.Agree, keys, t.lease.tokenArg, strconv.FormatUint(t.fence, 10))
}
