package redlock

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// acquisition is the phase that asks all nodes for a lease.
type acquisition struct {
	phase
	l      *Lock
	t      *term
	floor  uint64
	askTTL bool

	grants []grant // The index is that of the node.

	// holderCheck is nil unless the key had a leftover when the commands were sent.
	holderCheck *holderCheck

	receivedMu   sync.Mutex   // receivedMu guards the fields below.
	received     []answer     // received has the answers so far, but only if a majority must agree on the fencing token.
	onLateAnswer func(answer) // onLateAnswer gets the answers that come after agree has begun its round. It is nil before.
}

// sendAcquisition asks every node for the lease, and does not wait for the answers.
func (l *Lock) sendAcquisition(ctx context.Context, t *term, floor uint64, askTTL bool) *acquisition {
	m := l.m
	a := &acquisition{l: l, t: t, floor: floor, askTTL: askTTL}
	a.init(m, l.timeout())
	a.grants = make([]grant, len(m.peers))
	a.holderCheck = l.newHolderCheck()
	for i := range m.peers {
		c := a.command(ctx, i, a)
		a.prepare(c)
		t.lease.createSent(i, c, t.from, l.opts.expiry)
	}
	for i, p := range m.peers {
		c := &a.commands[i]
		if !l.opts.bare() || p.ScriptsWork() {
			p.Submit(c)
			continue
		}
		p.CheckScripts(ctx, l.keyArg, func(err error) {
			if err != nil {
				a.OnReply(c, nil, err)
			} else {
				p.Submit(c)
			}
		})
	}
	a.holderCheck.send(ctx)
	return a
}

// prepare makes c the command that asks for the lease.
func (a *acquisition) prepare(c *transport.Command) {
	l, ls, ttl := a.l, a.t.lease, a.l.expiryArg
	c.Replicated = true
	if l.opts.bare() {
		c.SetNX(l.keyArg, ls.tokenArg, ttl)
		if a.askTTL {
			c.AskTTL()
		}
		return
	}
	if term := l.exchange.request().Copy; term != nil {
		ls.prepareDelayed(c, wire.CopyTerm, ls.tokenArg, ttl, l.opts.metadata, strconv.FormatUint(term.Epoch, 10), term.IsVacancyCheck)
		return
	}
	script, keys := wire.Acquire, []any{l.keyArg}
	if l.opts.counterKey != "" {
		keys = append(keys, l.opts.counterKey)
	}
	proposal := ""
	if l.byAgreement() {
		script, proposal = wire.Propose, strconv.FormatUint(a.floor+1, 10)
	}
	args := []wire.Arg{ls.tokenArg, ttl, l.opts.metadata, strconv.FormatUint(a.floor, 10), proposal}
	if ls.witness != nil {
		ls.prepareDelayed(c, script, args...)
		return
	}
	c.CallScript(script, keys, args...)
}

// OnReply takes the answer of one node, which may come late.
func (a *acquisition) OnReply(c *transport.Command, v any, err error) {
	report, _ := wire.ParseReport(v)
	g, err := parseGrant(c, report.Result, err, a.m.cfg.RetryDelay)
	g.delayed, g.mayBeOwnKey = report.Why, a.l.opts.bare() && c.Repeated()
	p := a.m.peers[c.Node]
	a.t.lease.createAnswered(c.Node, c, err == nil && !g.ok && p.SentOnce(c), err)
	if err == nil && (g.ok || report.Unconfirmed) {
		err = c.Unconfirmed()
	}
	if err == nil {
		err = a.t.lease.exchange.checkPlace(report)
	}
	if err != nil || !g.ok || !a.m.cfg.RestartGuard {
		a.recordGrant(c.Node, g, err)
		return
	}
	p.guard(c.Ctx, a.l, func(err error) {
		if err == nil {
			a.t.lease.setGuardPassed(c.Node)
		}
		a.recordGrant(c.Node, g, err)
	})
}

func (a *acquisition) recordGrant(node int, g grant, err error) {
	a.grants[node] = g
	ans := answer{node: node, err: err}
	if a.l.byAgreement() {
		a.receivedMu.Lock()
		a.received = append(a.received, ans)
		agree := a.onLateAnswer
		a.receivedMu.Unlock()
		if agree != nil {
			agree(ans)
		}
	}
	a.answer(ans)
}

// collect counts the answers, and sets the fencing token of the term to the highest that the nodes know. It fails only
// if ctx or the Manager ends.
func (a *acquisition) collect(ctx context.Context, within time.Duration) (*votes, error) {
	v := &a.votes
	err := a.phase.collect(ctx, within, func(answer answer) bool {
		g := a.grants[answer.node]
		a.t.fence = max(a.t.fence, g.fence)
		v.Nodes[answer.node].TTL = g.ttl
		return v.Count(answer.node, g.ok, answer.err) != quorum.Undecided || a.awaitsOnlySilentNodes(v)
	})
	v.Close(a.unanswered)
	return v, err
}

// whyRefusedOwn returns why a node that has answered counts as a refusal, although it had the key of this attempt.
func (a *acquisition) whyRefusedOwn(node int) error {
	if a.grants[node].ok {
		return errCounterMoved
	}
	return errOwnKey
}

// grant is the answer of a node that was asked for a lease.
type grant struct {
	ok bool

	// mayBeOwnKey says that a SET was repeated, so its first copy may have caused the refusal.
	mayBeOwnKey bool

	// fence is the fencing token of a grant. If a majority must agree on the token, fence is the number that the token must exceed.
	fence uint64

	ttl     time.Duration // After a refusal, the node's lease or lock delay lasts for this long.
	delayed string        // delayed is the reason for the lock delay, or "" without one.
}

func parseGrant(c *transport.Command, v any, err error, unknownTTL time.Duration) (grant, error) {
	switch v := v.(type) {
	case nil: // The command has failed, or a SET was refused.
		return grant{ttl: c.TTL(unknownTTL)}, err
	case int64: // A script has refused the lease.
		return grant{ttl: wire.TTL(v)}, nil
	case string:
		if v == "OK" {
			return grant{ok: true}, nil
		}
		fence, err := strconv.ParseUint(v, 10, 64)
		return grant{ok: err == nil, fence: fence}, err
	default:
		return grant{}, fmt.Errorf("%w: %T", errUnexpectedReply, v)
	}
}
