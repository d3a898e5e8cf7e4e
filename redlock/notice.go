package redlock

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// giveNotice runs notice.lua, and waits for a majority until ctx ends. It reports no error,
// because the lease expires in any case.
func (l *Lock) giveNotice(ctx context.Context, ending wire.Ending) {
	t, s := l.current()
	if s != held || l.m.beginOperation(context.Background()) != nil {
		return
	}
	defer l.m.endOperation()
	entry := ""
	if t.lease.entry != nil {
		e := *t.lease.entry.Load()
		e.Fence, e.End, e.Reason = l.FencingToken(), time.Now().UnixMilli(), ending.Result
		entry = e.String()
	}
	l.exchange.change(func() { l.exchange.asked.Rank = ending.Rank })
	ph := l.m.broadcast(context.WithoutCancel(ctx), func(_ *peer, c *transport.Command) {
		c.Urgent, c.Retryable = true, true
		t.lease.witness.prepare(c, wire.Notice, l.opts.expiry, entry, l.exchange, t.lease.tokenArg, l.channelArg)
		c.SendText() // The process may exit before a NOSCRIPT could arrive.
	})
	_ = ph.collect(ctx, ph.timeout, func(a answer) bool { return ph.votes.Count(a.node, true, a.err) != quorum.Undecided })
}
