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

// checkRefusals counts the refusals that a leftover may have caused as failures, unless a read shows
// that somebody else holds the lease.
func (a *acquisition) checkRefusals(ctx context.Context, v *votes) {
	var doubtful []int
	for i, p := range a.m.peers {
		isByKey := v.Nodes[i].Denied && a.grants[i].delayed == ""
		if isByKey && (slices.Contains(a.hadLeftover, i) || p.settler.hasLeftover(a.l.key)) {
			doubtful = append(doubtful, i)
		}
	}
	if len(doubtful) == 0 || v.Verdict() != quorum.Refused {
		return
	}
	if why := a.l.confirmHolder(ctx, doubtful); why != nil {
		for _, i := range doubtful {
			v.failRefusal(i, why)
		}
	}
}

// confirmHolder reads the lease, and returns an error unless it belongs to somebody else. It also
// releases the leftovers that it finds on these nodes, without waiting for the answers.
func (l *Lock) confirmHolder(ctx context.Context, nodes []int) error {
	// The tokens are collected first, because a leftover may be settled while the read is answered.
	own := make(map[string]*lease)
	for _, i := range nodes {
		maps.Copy(own, l.m.peers[i].settler.pendingAt(l.key))
	}
	ctx, cancel := context.WithTimeout(ctx, l.timeout())
	defer cancel()
	s, err := l.m.read(ctx, l.key, nil, prepareRead(l.key))
	if err != nil {
		return fmt.Errorf("it may have the key of an earlier attempt of this process: %w", err)
	}
	hasFoundOwn := false
	for token := range s.readings {
		if leftover := own[token]; leftover != nil {
			hasFoundOwn = true
			for _, i := range nodes {
				l.m.peers[i].settler.release(leftover, make(chan bool, 1))
			}
		}
	}
	isHeldByOther := s.verdict() == quorum.Granted && own[s.leadingToken] == nil
	mayBeReserved := l.exchange != nil && !hasFoundOwn // A candidate is also refused a free lease.
	if isHeldByOther || mayBeReserved {
		return nil
	}
	return errOwnLeftover
}

// isRefusedByLeftover reports whether an attempt has failed although the lease is free by now.
func isRefusedByLeftover(err error) bool {
	q, ok := err.(*QuorumError)
	return ok && slices.Contains(slices.Collect(maps.Values(q.NodeErrors)), errOwnLeftover)
}
