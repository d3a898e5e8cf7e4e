package redlock

import (
	"context"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/schedule"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// undo releases l on every node where it may have the key. The value of an answer is true if the key was there, and the
// error is errReplyLost if that is unknown. A node that does not answer, or where a command of l may still arrive, is
// left to its settler. The end of ctx does not stop the release.
func (m *Manager) undo(ctx context.Context, l *lease, timeout time.Duration) *undoPhase {
	l.withdrawCreates()
	return m.release(ctx, l, timeout, l.mayExist)
}

// abandon is undo for a caller that does not wait for the answers.
func (m *Manager) abandon(ctx context.Context, l *lease, timeout time.Duration) {
	m.recordLeftover(l)
	m.undo(ctx, l, timeout)
}

func (m *Manager) release(ctx context.Context, l *lease, timeout time.Duration, where func(node int) bool) *undoPhase {
	u := &undoPhase{l: l, nodes: make([]releaseOnNode, len(m.peers)), unfinished: len(m.peers)}
	u.init(m, timeout)
	u.timeoutEntry.Handler = (*undoTimeout)(u)
	for i := range m.peers {
		if where(i) {
			u.prepare(ctx, i)
		}
	}
	for i, p := range m.peers {
		if c := &u.commands[i]; c.Handler != nil {
			p.Submit(c)
		} else {
			u.finishNode(i, false, nil)
		}
	}
	u.nodesMu.Lock()
	defer u.nodesMu.Unlock()
	if u.unfinished > 0 {
		m.schedule.Set(&u.timeoutEntry, u.start.Add(u.timeout), 0)
	}
	return u
}

// undoPhase is the phase that releases a lease.
type undoPhase struct {
	phase
	l            *lease
	timeoutEntry schedule.Entry // When timeoutEntry is due, the nodes that have not answered are left to their settlers.

	nodesMu    sync.Mutex // nodesMu guards the fields below.
	nodes      []releaseOnNode
	unfinished int
}

// releaseOnNode is the state of the release on one node.
type releaseOnNode struct {
	create createState // The command that creates the key had this state when the latest release was sent.
	stage  releaseStage
	result releaseResult
	nonce  string // nonce names the lock delay that the first release has found.
}

type releaseStage uint8

const (
	releaseSent        releaseStage = iota
	releaseAfterCreate              // The release may have overtaken the command that creates the key, and is repeated after it.
	releaseDone
)

type releaseResult uint8

const (
	keyNotFound releaseResult = iota
	keyUnknown                // A reply was lost, and the release was repeated.
	keyDeleted
)

// prepare returns the command that releases the lease on node i.
func (u *undoPhase) prepare(ctx context.Context, i int) *transport.Command {
	u.nodesMu.Lock()
	u.nodes[i].create = u.l.createState(i)
	u.nodesMu.Unlock()
	c := &u.commands[i]
	if c.Handler != nil { // A release was sent before.
		c = new(transport.Command)
	}
	c.Ctx, c.Node, c.Handler, c.Urgent, c.SendBefore = ctx, i, u, true, time.Now().Add(u.timeout)
	u.l.prepareRelease(c)
	if term := u.l.exchange.request().Copy; term != nil && !term.IsVacancyCheck {
		c.SendText() // With OrLease, the process may exit before a NOSCRIPT could arrive.
	}
	return c
}

// resend releases the lease on node i once more.
func (u *undoPhase) resend(ctx context.Context, i int) { u.m.peers[i].Submit(u.prepare(ctx, i)) }

func (l *lease) prepareRelease(c *transport.Command) {
	if l.witness != nil {
		l.prepareDelayed(c, wire.Release, l.tokenArg, l.noticeChannel())
		return
	}
	c.CallScript(wire.Release, []wire.Arg{l.lock.keyArg}, l.tokenArg, l.noticeChannel())
}

func (u *undoPhase) OnReply(c *transport.Command, v any, err error) {
	i, p := c.Node, u.m.peers[c.Node]
	u.nodesMu.Lock()
	r := &u.nodes[i]
	report, _ := wire.ParseReport(v)
	deleted := report.Result == int64(1)
	if c == &u.commands[i] && !c.Repeated() { // Only the first release counts: before a repeated one, the next term may have begun.
		r.nonce = report.Nonce
	}
	settled := u.l.releaseAnswered(i, r.create, deleted && (r.create != createPending || u.l.stopRepeats(i, p.Node)), err)
	again := err != nil && !transport.NotExecuted(err) && r.result == keyNotFound
	overtook := !settled && err == nil && r.stage == releaseSent
	if deleted {
		r.result = keyDeleted
	} else if r.result == keyNotFound && (again || c.Repeated()) {
		r.result = keyUnknown
	}
	if overtook {
		r.stage = releaseAfterCreate
	}
	result := r.result
	u.nodesMu.Unlock()

	switch {
	case settled:
	case err != nil:
		p.settler.addLeftover(u.l)
	default:
		p.settler.add(u.l)
	}
	switch {
	case again:
		u.resend(c.Ctx, i)
	case overtook:
		resend := func() { u.resend(c.Ctx, i) }
		if !u.l.onCreateAnswered(i, resend) {
			resend() // The command that creates the key was answered meanwhile.
		}
	default:
		if settled {
			p.settler.update(u.l, true)
		}
		if result == keyUnknown && err == nil {
			err = errReplyLost
		}
		u.finishNode(i, result == keyDeleted, err)
	}
}

// finishNode ends the release on node i.
func (u *undoPhase) finishNode(i int, found bool, err error) {
	u.nodesMu.Lock()
	u.nodes[i].stage = releaseDone
	u.unfinished--
	if u.unfinished == 0 {
		u.m.schedule.Remove(&u.timeoutEntry)
	}
	u.nodesMu.Unlock()
	u.answer(answer{i, found, err})
}

// undoTimeout is an undoPhase as the handler of its timeoutEntry.
type undoTimeout undoPhase

// OnDue leaves the nodes that have not answered to their settlers.
func (u *undoTimeout) OnDue() (then func()) {
	u.nodesMu.Lock()
	defer u.nodesMu.Unlock()
	for i := range u.nodes {
		if u.nodes[i].stage != releaseDone {
			u.m.peers[i].settler.addLeftover(u.l)
		}
	}
	return nil
}
