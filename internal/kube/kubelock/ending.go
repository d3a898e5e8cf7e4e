package kubelock

import "time"

// This file has the rule against two leaders: it decides when a term that ends releases its lease. It does no I/O, and release.go
// carries the decision out.

// cause says why a term ends.
type cause uint8

const (
	notEnding cause = iota
	resigned        // The program has cancelled its elector, which has ReleaseOnCancel.
	left            // The program has cancelled its elector, which does not have ReleaseOnCancel.
	gaveUp          // The elector has reached its RenewDeadline.
	lost            // The lease is lost.
	asked           // The leader steps down, and can still renew its lease in every store.
	cutOff          // The leader steps down, and cannot renew its Kubernetes Lease.
)

// Work is what is known of the work of a term.
type Work uint8

const (
	// WorkRuns is the work under a plain elector. The program may report its end, with the CancelFunc of Lock.Context.
	WorkRuns Work = iota

	// WorkRunsInCallback is the work of an OnStartedLeading whose return will be reported.
	WorkRunsInCallback

	// WorkRunsInManager is the work of a manager, whose elector renews the lease until the Runnables have returned.
	WorkRunsInManager

	// WorkIsHidden says that the work may run, and that the next leader cannot count on a report of its end.
	WorkIsHidden

	// WorkHasReturned says that OnStartedLeading has returned after the end of its context, and that OnStoppedLeading comes next. In
	// many programs, only the exit in OnStoppedLeading ends the items that their workers have begun.
	WorkHasReturned

	// WorkHasStopped says that nothing runs any more, or that the work has had its margin.
	WorkHasStopped
)

// releaseTime says when a lease is released. A lease that is not released expires after its TTL.
type releaseTime uint8

const (
	whenStopped releaseTime = iota
	atOnce
	afterMargin // If the work stops earlier, the lease is released then.
	never
)

// whenToRelease decides when the lease is released. It is called again whenever more is known.
func whenToRelease(why cause, work Work) releaseTime {
	switch {
	case why == resigned: // client-go demands that the program has stopped its work before.
		return atOnce
	case why == left, why == gaveUp: // As with a Lease, the work has the rest of the TTL.
		return never
	case why == notEnding, work == WorkRunsInManager:
		return whenStopped
	case work == WorkHasStopped:
		return atOnce
	case why == lost: // A release would only end the lock delay, which protects the work.
		return whenStopped
	case why == cutOff: // A release could hang on the dead link, so OnStoppedLeading must come first, and the program may exit there.
		return afterMargin
	case work == WorkHasReturned: // The stores answer, so OnStoppedLeading follows the release at once.
		return atOnce
	case work == WorkIsHidden:
		return afterMargin
	default:
		return whenStopped
	}
}

// marginOf returns the time that client-go gives the work of a leader that cannot renew. It is a second at least, because client-go
// cuts the LeaseDuration to whole seconds, which can leave less than the RenewDeadline.
func marginOf(leaseDuration, renewDeadline time.Duration) time.Duration {
	return max(leaseDuration-renewDeadline, time.Second)
}
