package redlock

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

func init() {
	hook.Register(hook.Leases[*Lock, *Witness, Holder]{
		Acquire: func(ctx context.Context, l *Lock, try func(context.Context) error, r wire.Request) (wire.Result, error) {
			l.exchange = l.m.newExchange(r)
			err := try(ctx)
			return l.exchange.result(), err
		},
		Read: func(ctx context.Context, w *Witness, ttl time.Duration, r wire.Request) (Holder, bool, wire.Result, error) {
			x := w.m.newExchange(r)
			h, held, err := w.holder(ctx, ttl, x)
			return h, held, x.result(), err
		},
		Release: func(ctx context.Context, l *Lock, e wire.Ending) error { return l.unlock(ctx, &e) },
		ReleaseFor: func(ctx context.Context, w *Witness, ttl time.Duration, r wire.Request, dead Holder) error {
			return w.releaseFor(ctx, ttl, r, dead)
		},
		Floor:     func(w *Witness) uint64 { return max(w.memory.Highest(), w.m.clockFloor()) },
		Subscribe: func(w *Witness, wake func()) hook.Subscription { return w.m.subscribe(w.key, wake) },
		RefusesUser: func(err error) bool {
			return transport.IsUnauthenticated(err) || transport.IsForbidden(err)
		},
	})
}

// exchange is the Request of a candidate, with the answers so far. A nil *exchange stands for none. It is safe for concurrent use.
type exchange struct {
	mu      sync.Mutex
	asked   wire.Request
	answers wire.Result

	skippedUntil time.Time // when the lock delays end that a copy has skipped; zero until a node has answered it
}

func (m *Manager) newExchange(r wire.Request) *exchange {
	x := &exchange{asked: r}
	if m.Mode() == ModeRedlock {
		x.answers.Server = wire.Majority
	}
	return x
}

func (x *exchange) request() wire.Request {
	if x == nil {
		return wire.Request{}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	r := x.asked
	if r.Copy != nil {
		r.KeepsTimer = !r.Copy.IsProof && (x.skippedUntil.IsZero() || time.Now().Before(x.skippedUntil))
	}
	return r
}

func (x *exchange) result() wire.Result {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.answers
}

func (x *exchange) change(f func()) {
	if x != nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		f()
	}
}

// noteReport takes the answer of a node. The first one names the server: a later one is that of a release.
func (x *exchange) noteReport(script *wire.Script, r wire.Report) {
	x.change(func() {
		if until := time.Now().Add(r.Delay); script == wire.CopyTerm && until.After(x.skippedUntil) {
			x.skippedUntil = until
		}
		x.answers.Better = max(x.answers.Better, r.Better)
		x.answers.Counter = max(x.answers.Counter, r.Counter)
		x.answers.Reserved = x.answers.Reserved || r.Reserved
		x.answers.Server = cmp.Or(x.answers.Server, r.ReplID)
	})
}

// boundServer returns the only server on which the lease may be renewed, or "" for any.
func (x *exchange) boundServer() string {
	if !x.request().IsSecondary || x.result().Server == wire.Majority {
		return ""
	}
	return x.result().Server
}

// margin returns by how much the timer of a lock delay outlasts its TTL.
func (x *exchange) margin(cfg *Config) time.Duration {
	if x.request().IsSecondary {
		return 0
	}
	return cfg.addressMargin()
}
