package redlock

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// A leftover is a lease that this Manager has given up after a fault, and that may still have its
// key on a node. An example is an attempt whose SET arrives after its timeout. A leftover refuses
// the next attempt just as another holder would, although nobody does the work. This file tells the
// two apart. Without a leftover, that costs no command.

// errOwnLeftover explains why a node that has refused the lease counts as failed.
var errOwnLeftover = errors.New("nobody has the lease, but an earlier attempt of this process had left its key there")

// recordLeftover is called before l is undone.
func (m *Manager) recordLeftover(l *lease) {
	l.withdrawCreates()
	for i, p := range m.peers {
		if l.mayExist(i) {
			p.settler.addLeftover(l)
		}
	}
}

// holderCheck reads who holds a key that has leftovers. The read is sent with the attempt, so that
// it costs no time.
type holderCheck struct {
	l *Lock
	// leftovers has a list for each node. It is from before the read, because a leftover may be
	// settled while the reply is on its way.
	leftovers map[int][]*lease
	read      *phase
}

// newHolderCheck returns nil if the key has no leftovers.
func (l *Lock) newHolderCheck() (check *holderCheck) {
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
	if h != nil && h.read == nil {
		h.read = h.l.m.broadcast(ctx, prepareRead(h.l.key))
	}
}

// checkRefusals counts the refusals that a leftover may have caused as failures, unless somebody
// else holds the lease.
func (a *acquisition) checkRefusals(ctx context.Context, v *votes) {
	check := a.holderCheck
	if check == nil { // Another call for this key may have failed meanwhile.
		check = a.l.newHolderCheck()
	}
	if check == nil || v.Verdict() != quorum.Refused {
		return
	}
	var doubtful []int
	for i := range check.leftovers {
		if v.Nodes[i].Denied && a.grants[i].delayed == "" {
			doubtful = append(doubtful, i)
		}
	}
	if len(doubtful) == 0 {
		return
	}
	check.send(ctx)
	if why := check.confirmHolder(ctx); why != nil {
		for _, i := range doubtful {
			v.failRefusal(i, why)
		}
	}
}

// confirmHolder returns an error unless the lease belongs to somebody else.
func (h *holderCheck) confirmHolder(ctx context.Context) error {
	s, err := h.read.collectReadings(ctx, h.l.timeout(), h.l.key, nil)
	if err != nil {
		return fmt.Errorf("it may have the key of an earlier attempt of this process: %w", err)
	}
	own := h.releaseFound(s)
	isHeldByOther := s.verdict() == quorum.Granted && !slices.Contains(own, s.leadingToken)
	mayBeReserved := h.l.exchange != nil && len(own) == 0 // A candidate is also refused a free lease.
	if isHeldByOther || mayBeReserved {
		return nil
	}
	return errOwnLeftover
}

// releaseFound releases the leftovers that s shows, and returns their tokens. It does not wait.
func (h *holderCheck) releaseFound(s *readingTally) (tokens []string) {
	for i, leftovers := range h.leftovers {
		for _, leftover := range leftovers {
			if len(s.readings[leftover.token]) > 0 {
				h.l.m.peers[i].settler.release(leftover, make(chan bool, 1))
				tokens = append(tokens, leftover.token)
			}
		}
	}
	return tokens
}

// isRefusedByLeftover reports whether an attempt has failed although the lease is free by now.
func isRefusedByLeftover(err error) bool {
	q, ok := err.(*QuorumError)
	return ok && slices.Contains(slices.Collect(maps.Values(q.NodeErrors)), errOwnLeftover)
}
