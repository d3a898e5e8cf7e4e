package redlock

import (
	"context"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/redlock/internal/schedule"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// phase sends one command to each node, all at once, and collects the answers.
type phase struct {
	m        *Manager
	commands []transport.Command // The index is that of the node.
	votes    votes               // The collector counts the answers here.
	entry    schedule.Entry      // entry wakes the phase when time is up.
	start    time.Time
	timeout  time.Duration // Each command has this much time, from the moment when it is sent.
	within   time.Duration // The error of a silent node names this time. It is less than timeout if the lease is short.

	mu          sync.Mutex
	outstanding int               // This many nodes have not answered.
	early       []answer          // These answers came before collect was called.
	take        func(answer) bool // take is the function of the collector. It is nil before collect is called.
	collected   bool              // The collector needs no more answers.
	done        chan struct{}     // done gets a token when collected is set, so the collector wakes once and not for every answer.
	deadline    time.Time         // The collector waits until this time at most.
}

// answer is the answer of one node.
type answer struct {
	node  int
	value any
	err   error
}

// timeout returns how long the nodes have to answer: the OperationTimeout, or more while one of them is known to be slow.
func (m *Manager) timeout() (longest time.Duration) {
	for _, p := range m.peers {
		longest = max(longest, p.AnswerTimeout())
	}
	return longest
}

// timeout is Manager.timeout for an acquisition or a release. A plain lock keeps the bound that its caller has set.
func (l *Lock) timeout() time.Duration {
	if l.opts.witness == nil {
		return l.m.cfg.OperationTimeout
	}
	return l.m.timeout()
}

// init prepares a phase whose commands have timeout for their answers.
func (ph *phase) init(m *Manager, timeout time.Duration) {
	n := len(m.peers)
	ph.m, ph.start, ph.timeout, ph.outstanding = m, time.Now(), timeout, n
	ph.entry.Handler = ph
	ph.votes.Init(n)
	ph.commands = make([]transport.Command, n)
}

// command returns the command for a node, which the caller still has to fill in. Its reply goes to handler.
func (ph *phase) command(ctx context.Context, node int, handler transport.Handler) *transport.Command {
	c := &ph.commands[node]
	c.Ctx, c.Node, c.Handler, c.SendBefore = ctx, node, handler, ph.start.Add(ph.timeout)
	return c
}

// broadcast sends a command to every node and does not wait for the answers. The function prepare fills in each
// command. The end of ctx does not stop a command that was sent, because its outcome must be known.
func (m *Manager) broadcast(ctx context.Context, prepare func(p *peer, c *transport.Command)) *phase {
	ph := new(phase)
	ph.init(m, m.timeout())
	for i, p := range m.peers {
		prepare(p, ph.command(ctx, i, ph))
	}
	for i, p := range m.peers {
		p.Submit(&ph.commands[i])
	}
	return ph
}

func (ph *phase) OnReply(c *transport.Command, v any, err error) { ph.answer(answer{c.Node, v, err}) }

// answer takes the only answer of a node.
func (ph *phase) answer(a answer) {
	ph.mu.Lock()
	defer ph.mu.Unlock()
	switch {
	case ph.collected:
	case ph.take == nil:
		ph.early = append(ph.early, a)
	default:
		ph.count(a)
	}
}

// count gives an answer to the collector. The caller holds ph.mu.
func (ph *phase) count(a answer) {
	ph.outstanding--
	if enough := ph.take(a); enough || ph.outstanding == 0 {
		ph.finish()
	}
}

// finish wakes the collector. The caller holds ph.mu.
func (ph *phase) finish() {
	ph.collected = true
	if ph.done != nil {
		ph.done <- struct{}{}
	}
}

// collect calls take for each answer, one at a time, until take returns true, all nodes have answered, or time is up.
// Time is up after within. It is up earlier if every node that has not answered has had the timeout since its command
// was sent, and after twice the timeout in any case. collect returns an error only if ctx or the Manager ends before.
func (ph *phase) collect(ctx context.Context, within time.Duration, take func(answer) (enough bool)) error {
	if ph.begin(within, take) {
		return nil
	}
	defer ph.m.schedule.Remove(&ph.entry)
	var err error
	select {
	case <-ph.done:
		ph.m.doneChannels.Put(ph.done) // The channel is empty again, and no second token follows.
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-ph.m.ctx.Done():
		err = ErrClosed
	}
	ph.mu.Lock()
	defer ph.mu.Unlock()
	ph.collected = true
	return err
}

// begin takes the answers that are there, and reports whether they are enough. The others are taken as they come.
func (ph *phase) begin(within time.Duration, take func(answer) bool) (enough bool) {
	ph.mu.Lock()
	defer ph.mu.Unlock()
	ph.take, ph.deadline, ph.within = take, ph.start.Add(min(within, 2*ph.timeout)), min(within, ph.timeout)
	for _, a := range ph.early {
		if ph.count(a); ph.collected {
			return true
		}
	}
	ph.done = ph.m.doneChannels.Get().(chan struct{})
	ph.m.schedule.Set(&ph.entry, earlier(ph.deadline, ph.start.Add(ph.timeout)), 0)
	return false
}

// unanswered returns the error of a node that has not answered when the phase has ended.
func (ph *phase) unanswered(node int) error {
	return transport.NoAnswerTo(&ph.commands[node], ph.within)
}

// limitTime ends the phase d after its start, if that is earlier. Only take may call it.
func (ph *phase) limitTime(d time.Duration) {
	ph.deadline = earlier(ph.deadline, ph.start.Add(d))
	if ph.done != nil {
		ph.m.schedule.Set(&ph.entry, ph.deadline, 0)
	}
}

// OnDue wakes the collector if time is up, and waits on if a command was sent late.
func (ph *phase) OnDue() (then func()) {
	ph.mu.Lock()
	defer ph.mu.Unlock()
	if ph.collected {
		return nil
	}
	if next := earlier(ph.deadline, transport.LastSent(ph.commands).Add(ph.timeout)); time.Until(next) > 0 {
		ph.m.schedule.Set(&ph.entry, next, 0)
		return nil
	}
	ph.finish()
	return nil
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
