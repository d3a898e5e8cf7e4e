package redlock

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// A leftover is a lease that this Manager has given up after a fault, and that may still have its
// key on a node. An example is an attempt whose SET arrives after its timeout. A leftover refuses
// the next attempt just as another holder would, although nobody does the work. This file tells the
// two apart. Without a leftover, that costs no command.

// errOwnLeftover explains why a node that has refused the lease counts as failed.
var errOwnLeftover = errors.New("it refused the lease because of a key that is gone, or that an earlier attempt of this process has left")

// recordLeftover is called before l is undone.
func (m *Manager) recordLeftover(l *lease) {
	l.withdrawCreates()
	for i, p := range m.peers {
		if l.mayExist(i) {
			p.settler.addLeftover(l)
		}
	}
}

// holderCheck reads a key on the nodes where it has leftovers. The read is sent with the attempt,
// so that it costs no time.
type holderCheck struct {
	l *Lock
	// leftovers has a list for each of those nodes. It is from before the read, because a leftover
	// may be settled while the reply is on its way.
	leftovers map[int][]*lease
	read      *phase
}

// newHolderCheck returns nil if the key has no leftovers. It also does so for a term that another
// store has decided, whose start must not wait for further attempts.
func (l *Lock) newHolderCheck() (check *holderCheck) {
	if l.exchange.request().IsSecondary {
		return nil
	}
	for i, p := range l.m.peers {
		leftovers := p.settler.leftoversAt(l.key)
		if len(leftovers) == 0 {
			continue
		}
		if check == nil {
			check = &holderCheck{l: l, leftovers: make(map[int][]*lease)}
		}
		check.leftovers[i] = leftovers
	}
	return check
}

// send does nothing if h is nil, or if the read has been sent.
func (h *holderCheck) send(ctx context.Context) {
	if h == nil || h.read != nil {
		return
	}
	h.read = new(phase)
	h.read.init(h.l.m, h.l.timeout())
	for i := range h.leftovers {
		p, c := h.l.m.peers[i], h.read.command(ctx, i, h.read)
		prepareRead(h.l.key)(p, c)
		p.Submit(c)
	}
}

// checkRefusals counts a refusal that a leftover may have caused as a failure, unless the node has
// somebody else's key.
func (a *acquisition) checkRefusals(ctx context.Context, v *votes) {
	check := a.holderCheck
	if check == nil { // Another call for this key may have failed meanwhile.
		check = a.l.newHolderCheck()
	}
	if check == nil || v.Verdict() != quorum.Refused {
		return
	}
	doubtful := make(map[int]bool)
	for i := range check.leftovers {
		if v.Nodes[i].Denied && a.grants[i].delayed == "" {
			doubtful[i] = true
		}
	}
	if len(doubtful) == 0 {
		return
	}
	check.send(ctx)
	stop := check.read.collect(ctx, check.read.timeout, func(reply answer) bool {
		if doubtful[reply.node] {
			delete(doubtful, reply.node)
			if why := check.judge(reply); why != nil {
				v.failRefusal(reply.node, why)
			}
		}
		return len(doubtful) == 0
	})
	for i := range doubtful {
		v.failRefusal(i, cmp.Or(stop, check.read.unanswered(i)))
	}
}

// judge returns an error unless the node has somebody else's key. It releases a leftover that it
// finds there, and does not wait for that.
func (h *holderCheck) judge(reply answer) error {
	r, err := parseReading(reply)
	if err != nil {
		return err
	}
	if r.ttl == 0 && h.l.exchange == nil { // Only a candidate can be refused a free lease.
		return errOwnLeftover
	}
	token := wire.Decode(r.value).Token
	for _, leftover := range h.leftovers[reply.node] {
		if leftover.token == token {
			h.l.m.peers[reply.node].settler.release(leftover, make(chan bool, 1))
			return errOwnLeftover
		}
	}
	return nil
}

// isRefusedByLeftover reports whether a node has refused an attempt that it may grant by now.
func isRefusedByLeftover(err error) bool {
	q, ok := err.(*QuorumError)
	return ok && slices.Contains(slices.Collect(maps.Values(q.NodeErrors)), errOwnLeftover)
}
