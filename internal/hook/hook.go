// Package hook gives package candidate the operations on leases that only elections and jobs need, so that package redlock does not export
// them. The types of redlock are parameters here, because redlock imports this package.
package hook

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// Leases has the operations. Each comment begins with the function of package redlock that
// implements the field, and redlock/hook.go lists them all.
type Leases[Lock, Witness, Holder any] struct {
	// acquireWithRequest calls try, which is TryLock or TryLockAfterDelay of a new Lock. The request
	// also applies to renewals and to the release.
	Acquire func(ctx context.Context, l Lock, try func(context.Context) error, r wire.Request) (wire.Result, error)

	// readWithRequest is Witness.Holder with a request.
	Read func(ctx context.Context, w Witness, ttl time.Duration, r wire.Request) (h Holder, held bool, _ wire.Result, _ error)

	// releaseTerm is Lock.Unlock with a redlock.EndReason and an ending, for the history.
	Release func(ctx context.Context, l Lock, reason string, e wire.Ending) error

	// Lock.giveNotice writes the ending into the history before the release. Its Result is the reason.
	GiveNotice func(l Lock, ctx context.Context, e wire.Ending)

	// Witness.releaseFor releases the lease of a holder that a Read has shown, and that is dead for
	// certain. It touches no other term.
	ReleaseFor func(w Witness, ctx context.Context, ttl time.Duration, r wire.Request, dead Holder) error

	// Lock.locateCopy returns where the copy of a term is, by the latest answers to its acquisition
	// and its renewals.
	Locate func(l Lock) (wire.Place, error)

	// Witness.floor returns the number that the next fencing token must exceed, by what w has seen,
	// and by the clock with Config.Volatile.
	Floor func(w Witness) uint64

	// Witness.recordLease tells w of a lease that it has not seen, whose token is atMost or lower.
	RecordLease func(w Witness, atMost uint64)

	// Witness.subscribe calls wake when the lease of w has been released, or may have been. wake must
	// not block. Unlike a Watch, a Subscription needs no goroutine that waits.
	Subscribe func(w Witness, wake func()) Subscription

	// Witness.warnThroughSlog makes w tell slog's default logger of a Redis without persistence, if
	// it has no logger. Call it before w is used.
	WarnThroughSlog func(w Witness)

	// Lock.timeRenewals passes the duration of each renewal to observe, which must return at once.
	// Call it before l is used.
	TimeRenewals func(l Lock, observe func(time.Duration))

	// Lock.refusal returns the error of a contended TryLock.
	Refusal func(l Lock) error

	// isSplit reports whether contenders may have collided, each with a part of the nodes.
	IsSplit func(error) bool

	// refusesUser reports whether the error of a node says that the password is wrong, or that the
	// user lacks a right.
	RefusesUser func(error) bool

	// transport.WithAdvice adds a remedy to the error of a node, if one is known.
	WithAdvice func(error) error
}

// Subscription hears of the releases of one lease, until it is closed.
type Subscription interface {
	// Take returns what has been heard since its last call. Call it before the lease is read.
	Take() News

	// KeepDuring calls send, which sends a periodic command. If that command replaces expired
	// connections, no Subscription of the Manager reconnects because of it.
	KeepDuring(send func())

	Close()
}

// News is what a Subscription has heard.
type News struct {
	IsReleased bool
	// HadGap means that the subscription has connected or reconnected, so Redis may have restarted.
	HadGap bool
	// IsUnsubscribed means that no notices arrive at present, so the caller has to poll.
	IsUnsubscribed bool
}

var registered any

// Register is called by package redlock when the program starts.
func Register[Lock, Witness, Holder any](l Leases[Lock, Witness, Holder]) { registered = l }

// Registered returns the operations. The caller must import package redlock.
func Registered[Lock, Witness, Holder any]() Leases[Lock, Witness, Holder] {
	return registered.(Leases[Lock, Witness, Holder])
}
