package redlock

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/hook"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

func init() {
	hook.Register(hook.Leases[*Lock, *Witness, Holder]{
		Acquire:         acquireWithRequest,
		Read:            readWithRequest,
		Release:         releaseTerm,
		GiveNotice:      (*Lock).giveNotice,
		ReleaseFor:      (*Witness).releaseFor,
		Locate:          (*Lock).locateCopy,
		Floor:           (*Witness).floor,
		RecordLease:     (*Witness).recordLease,
		Subscribe:       (*Witness).subscribe,
		WarnThroughSlog: (*Witness).warnThroughSlog,
		TimeRenewals:    (*Lock).timeRenewals,
		Refusal:         (*Lock).refusal,
		IsSplit:         isSplit,
		RefusesUser:     refusesUser,
		WithAdvice:      transport.WithAdvice,
	})
}

func acquireWithRequest(ctx context.Context, l *Lock, try func(context.Context) error, r wire.Request) (wire.Result, error) {
	l.exchange = l.m.newExchange(r)
	err := try(ctx)
	return l.exchange.result(), err
}

func readWithRequest(ctx context.Context, w *Witness, ttl time.Duration, r wire.Request) (Holder, bool, wire.Result, error) {
	x := w.m.newExchange(r)
	h, held, err := w.holder(ctx, ttl, x)
	return h, held, x.result(), err
}

func releaseTerm(ctx context.Context, l *Lock, reason string, e wire.Ending) error {
	l.setEndReason(EndReason(reason))
	return l.unlock(ctx, &e, allNodes)
}

func (l *Lock) locateCopy() (wire.Place, error) { return l.exchange.locate() }

func (l *Lock) timeRenewals(observe func(time.Duration)) { withRenewalTimer(observe)(&l.opts) }

func (l *Lock) refusal() error { return l.contention() }

func (w *Witness) floor() uint64 { return max(soundOrZero(w.memory.Highest()), w.m.clockFloor()) }

func (w *Witness) recordLease(atMost uint64) { w.memory.RecordLease(atMost) }

func (w *Witness) subscribe(wake func()) hook.Subscription { return w.m.subscribe(w.key, wake) }

func (w *Witness) warnThroughSlog() { w.warnsThroughSlog = true }

func isSplit(err error) bool {
	var q *QuorumError
	return errors.As(err, &q) && q.isSplit()
}

func refusesUser(err error) bool {
	return transport.IsUnauthenticated(err) || transport.IsForbidden(err)
}

// exchange is the Request of a candidate, with the answers so far. A nil *exchange stands for none. It is safe for concurrent use.
type exchange struct {
	mu        sync.Mutex
	asked     wire.Request
	answers   wire.Result
	hasReport bool
	reports   []*wire.Report // reports has the latest Report of each node. It is nil unless the Request is for a copy.

	// skippedUntil is the end of the lock delays that a copy has skipped. It is zero until a node has answered the copy.
	skippedUntil time.Time
}

func (m *Manager) newExchange(r wire.Request) *exchange {
	x := &exchange{asked: r}
	if r.Copy != nil {
		x.reports = make([]*wire.Report, len(m.peers))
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
		r.KeepsTimer = !r.Copy.IsVacancyCheck && (x.skippedUntil.IsZero() || time.Now().Before(x.skippedUntil))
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

// recordReport takes the answer of a node.
func (x *exchange) recordReport(node int, script *wire.Script, r wire.Report) {
	x.change(func() {
		if until := time.Now().Add(r.Delay); script == wire.CopyTerm && until.After(x.skippedUntil) {
			x.skippedUntil = until
		}
		x.answers.Better = max(x.answers.Better, r.Better)
		x.answers.Reserved = x.answers.Reserved || r.Reserved
		// All nodes must agree, because one that has missed an acquisition keeps an old name.
		x.answers.ReservedForOther = r.ReservedForOther && (x.answers.ReservedForOther || !x.hasReport)
		x.hasReport = true
		if x.reports != nil && !x.hasMovedLocked(r) {
			latest := r
			x.reports[node] = &latest
		}
	})
}

// hasMoved reports whether r is from another server than the one that has granted a copy. The copy does not count there, even if it was
// replicated. On Redlock a node may restart, because the others still have the copy.
func (x *exchange) hasMoved(r wire.Report) (hasMoved bool) {
	x.change(func() { hasMoved = x.hasMovedLocked(r) })
	return hasMoved
}

func (x *exchange) hasMovedLocked(r wire.Report) bool {
	return len(x.reports) == 1 && x.reports[0] != nil && x.reports[0].RunID != r.RunID
}

func (x *exchange) locate() (wire.Place, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return wire.Locate(x.reports, quorum.Of(len(x.reports)), x.asked.Copy.Epoch)
}

// checkPlace returns an error if the Request does not count the node that has sent r.
func (x *exchange) checkPlace(r wire.Report) error {
	if place := x.request().Place; place != nil {
		return place.Check(r)
	}
	return nil
}

// soundOrZero returns 0 for a counter that is damaged. Where another store keeps the epochs, nobody should remember or restore such
// a counter.
func soundOrZero(counter uint64) uint64 {
	if counter > wire.MaxSoundCounter {
		return 0
	}
	return counter
}

// margin returns by how much the timer of a lock delay outlasts its TTL.
func (x *exchange) margin(cfg *Config) time.Duration {
	if x.request().IsSecondary {
		return 0
	}
	return cfg.addressMargin()
}
