package redlock

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// releaseFor releases the lease of a holder that is dead, if it still has it. Unlike Unlock it ends no lock delay: the caller cannot
// know that a delay waits for this holder alone.
func (w *Witness) releaseFor(ctx context.Context, ttl time.Duration, r wire.Request, dead Holder) error {
	s, err := w.m.read(ctx, w.key, nil, prepareRead(w.key))
	if err != nil {
		return err
	}
	if h, held := s.holder(); !held || h.FencingToken != dead.FencingToken || h.Metadata != dead.Metadata {
		return nil
	}
	if err := w.m.beginOperation(ctx); err != nil {
		return failed("release", w.key, err)
	}
	defer w.m.endOperation()
	x := w.m.newExchange(r)
	entry := wire.Entry{ID: "0", Fence: dead.FencingToken, End: time.Now().UnixMilli(), Reason: string(EndCrashed)}
	// The release must also reach the nodes beyond the majority, after ctx has ended.
	ph := w.m.broadcast(context.WithoutCancel(ctx), func(_ *peer, c *transport.Command) {
		c.Urgent, c.Retryable = true, true
		w.prepare(c, wire.Release, ttl, entry.String(), x, s.leadingToken, wire.ReleaseChannel(w.key))
	})
	v := &ph.votes
	if err := ph.collect(ctx, ph.timeout, func(a answer) bool { return v.Count(a.node, true, a.err) != quorum.Undecided }); err != nil {
		return failed("release", w.key, err)
	}
	if v.Close(ph.unanswered) != quorum.Granted {
		return v.error("release", w.key, ErrInconclusive)
	}
	return nil
}
