package redlock

import (
	"context"
	"errors"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// votes are the answers to a phase. Its methods add what the errors of the nodes prove.
type votes struct{ quorum.Votes }

func newVotes(nodes int) *votes {
	v := new(votes)
	v.Init(nodes)
	return v
}

// correct corrects the vote of a node by its answer to the release. If it has refused a lease that it had, the reason is whyRefused.
func (v *votes) correct(a answer, whyRefused error, mayBeOwnKey bool) {
	deleted, _ := a.value.(bool)
	switch n := &v.Nodes[a.node]; {
	case n.Err == nil && transport.IsPermanent(a.err):
		n.Err = a.err
	case n.Denied && a.err == nil && deleted:
		v.failRefusal(a.node, whyRefused)
	case n.Denied && mayBeOwnKey && a.err != nil && !errors.Is(a.err, errReplyLost):
		v.failRefusal(a.node, a.err) // Only the release could have shown whose key it is.
	}
}

// failRefusal counts a node that has refused as one that has failed.
func (v *votes) failRefusal(node int, err error) {
	v.Nodes[node].Denied, v.Nodes[node].Err = false, err
	v.Refused--
	v.Failed++
}

// mayBeHeld reports whether a majority may have granted the lease, with or without an answer: then others may wait for
// it.
func (v *votes) mayBeHeld() bool {
	without := v.Refused
	for _, n := range v.Nodes {
		if n.Err != nil && (transport.NotExecuted(n.Err) || isGuarded(n.Err)) {
			without++
		}
	}
	return v.Size-without >= quorum.Of(v.Size)
}

// error returns the votes as the outcome of an operation.
func (v *votes) error(operation, key string, cause error) *QuorumError {
	q := &QuorumError{
		Operation: operation,
		Succeeded: v.Granted,
		Required:  quorum.Of(v.Size),
		key:       key,
		nodes:     v.Size,
		refused:   v.Refused,
		heldFor:   v.HeldFor(),
		cause:     cause,
	}
	for i, n := range v.Nodes {
		if n.Err != nil {
			if q.NodeErrors == nil {
				q.NodeErrors = make(map[int]error)
			}
			q.NodeErrors[i] = n.Err
		}
	}
	return q
}

// errUnanswered is the error of a node that is released in the background.
var errUnanswered = errors.New("it has not answered yet, and is still being asked")

// ask sends a script to all nodes, which answer 0 for no, and a higher number for yes. It returns nil if a majority says yes, and
// the error of refused if a majority cannot.
func (m *Manager) ask(ctx context.Context, op, key string, refused func(*votes) error, prepare func(*peer, *transport.Command)) error {
	if err := m.beginOperation(ctx); err != nil {
		return failed(op, key, err)
	}
	defer m.endOperation()
	ph := m.broadcast(ctx, prepare)
	v := &ph.votes
	err := ph.collect(ctx, ph.timeout, func(a answer) bool {
		if transport.IsWrongType(a.err) {
			a.err = nil // Another program has overwritten the key.
		}
		if c := &ph.commands[a.node]; a.err == nil && c.Replicated {
			a.err = c.Unconfirmed()
		}
		n, _ := a.value.(int64)
		return v.Count(a.node, n > 0, a.err) != quorum.Undecided
	})
	if err != nil {
		return failed(op, key, err)
	}
	switch v.Close(ph.unanswered) {
	case quorum.Granted:
		return nil
	case quorum.Refused:
		return refused(v)
	default:
		return v.error(op, key, ErrInconclusive)
	}
}

// ask is Manager.ask for a script that needs the lease of t. A refusal means that the lease is gone, and ends t, unless
// Unlock has overtaken the script.
func (t *term) ask(ctx context.Context, op, key string, prepare func(*peer, *transport.Command)) error {
	return t.l.m.ask(ctx, op, key, func(v *votes) error {
		why := v.error(op, key, ErrLockLost)
		t.l.mu.Lock()
		then := t.lose(why, "Lease lost: it is gone")
		wasReleased := errors.Is(t.endErr, ErrNotHeld)
		t.l.mu.Unlock()
		then()
		if wasReleased {
			return failed(op, key, ErrNotHeld)
		}
		return why
	}, prepare)
}
