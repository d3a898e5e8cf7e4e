// Package leadership has what all ways to lead share: the term in a context, and the default durations.
package leadership

import (
	"context"
	"sync/atomic"

	"github.com/ndyakov/go-redlock/redlock"
)

// Term is what work knows of the term in which it runs.
type Term struct {
	Epoch    uint64
	Election string        // namespace/name; "" if only the epoch is known
	Lock     *redlock.Lock // nil in that case
}

type key struct{}

// With returns a context with t.
func With(ctx context.Context, t Term) context.Context { return context.WithValue(ctx, key{}, &t) }

// From returns the Term of ctx, or the zero Term.
func From(ctx context.Context) Term {
	if t, _ := ctx.Value(key{}).(*Term); t != nil {
		return *t
	}
	return Term{}
}

// Pending is a context that is made before its term begins.
type Pending struct {
	context.Context
	term atomic.Pointer[Term]
}

// Begin gives p its Term. Only the first call counts: work of one term must never get the epoch of the next.
func (p *Pending) Begin(t Term) { p.term.CompareAndSwap(nil, &t) }

func (p *Pending) Value(k any) any {
	if t := p.term.Load(); k == (key{}) && t != nil {
		return t
	}
	return p.Context.Value(k)
}
