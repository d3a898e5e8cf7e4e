package candidate

import (
	"context"
	"sync/atomic"

	"github.com/ndyakov/go-redlock/internal/termkey"
)

var _ termkey.Term = (*Term)(nil)

// With returns a context with t.
func With(ctx context.Context, t *Term) context.Context {
	return context.WithValue(ctx, termkey.Key{}, t)
}

// WithEpoch returns a context with a Term that has only an epoch.
func WithEpoch(ctx context.Context, epoch uint64) context.Context {
	return With(ctx, &Term{Epoch: epoch})
}

// From returns the Term of ctx, or one without an epoch.
func From(ctx context.Context) *Term {
	if t, ok := ctx.Value(termkey.Key{}).(*Term); ok {
		return t
	}
	return new(Term)
}

// RunContext returns the context for the run of a job. It has the epoch of t, and ends with parent, or with ErrLost.
func (t *Term) RunContext(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(WithEpoch(parent, t.Epoch))
	stop := t.OnLoss(func() { cancel(ErrLost) })
	if !t.Held() {
		cancel(ErrLost)
	}
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// Pending is a context that is made before its term begins.
type Pending struct {
	context.Context
	term atomic.Pointer[Term]
}

// Begin gives p its Term. Only the first call counts: work of one term must never get the epoch of the next.
func (p *Pending) Begin(t *Term) { p.term.CompareAndSwap(nil, t) }

func (p *Pending) Value(key any) any {
	if t := p.term.Load(); key == (termkey.Key{}) && t != nil {
		return t
	}
	return p.Context.Value(key)
}
