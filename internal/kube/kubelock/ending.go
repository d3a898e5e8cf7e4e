package kubelock

import "time"

// This file has the rules against two leaders at the end of a term. It does no I/O, and release.go carries its decisions out.
//
//  1. After a cut-off, the next leader waits for the margin, whatever has returned. The margin counts from when the program can exit.
//  2. At any other step-down, the release comes last: after both callbacks have returned, or just before a manager's Start returns.
//  3. Nothing waits between a release and the program's chance to exit.
//
// The rules assume this of the program:
//   - Its work ends within the margin after the call of OnStoppedLeading, or after the return of Start. A Lease assumes the same.
//   - If work outlives both callbacks or Start, the program exits at once.
//   - It has stopped its work before it cancels an elector with ReleaseOnCancel, and before it calls the CancelFunc of Lock.Context.

// Driver says what runs client-go's elector, and so what the Lock learns of the program.
type Driver uint8

const (
	// PlainElector is run by the program itself, which may call RecordWorkStopped.
	PlainElector Driver = iota

	// WrappedElector has an owner that sees the callbacks, and calls PrepareExit and RecordReturn.
	WrappedElector

	// plainManager stops its elector after the Runnables, and its Start returns right after that.
	plainManager

	// WrappedManager is a manager whose owner calls RecordReturn just before its own Start returns.
	WrappedManager
)

// cause says why a term ends.
type cause uint8

const (
	notEnding cause = iota
	resigned        // The program has cancelled its elector, which has ReleaseOnCancel.
	left            // The program has cancelled its elector, which does not have ReleaseOnCancel.
	gaveUp          // The elector has reached its RenewDeadline.
	cutOff          // The leader steps down, and has lost the API server.
	asked           // The leader steps down for any other reason.
)

// stage says how far the program has come with stopping. It never goes back.
type stage uint8

const (
	working     stage = iota
	mayExit           // OnStoppedLeading comes next, and no work is known to run.
	returned          // Both callbacks have returned, or Start is about to return.
	workStopped       // The program itself has said that its work has stopped.
)

// releaseTime says when a lease is released. A lease that is not released expires after its TTL.
type releaseTime uint8

const (
	notYet releaseTime = iota
	atOnce
	afterMargin
	never
)

// ending is what is known of the end of a term.
type ending struct {
	driver       Driver
	why          cause
	stage        stage
	isLost       bool // The lease is lost, so a release only ends its lock delay.
	hasHadMargin bool
}

func (e ending) isInManager() bool { return e.driver == plainManager || e.driver == WrappedManager }

// whenToRelease decides when the lease is released. It is called again whenever more is known.
func (e ending) whenToRelease() releaseTime {
	switch {
	case !e.isLost && (e.why == left || e.why == gaveUp): // As with a Lease, the work has the rest of the TTL.
		return never
	case e.isInManager() && e.stage < returned:
		return notYet
	case e.stage == workStopped || e.hasHadMargin:
		return atOnce
	case e.why == cutOff:
		return afterMargin
	case e.stage == returned:
		return atOnce
	case e.isLost:
		return notYet
	case e.why == resigned:
		return atOnce
	case e.stage == mayExit:
		return afterMargin
	default:
		return notYet
	}
}

// electorEnd describes the moment at which the elector asks for the release, or stops leading.
type electorEnd struct {
	asksForRelease bool
	hasGivenUp     bool
	stepDown       cause // It is notEnding unless the leader has to step down.
}

// afterElectorEnd returns what is known once the elector has ended.
func (e ending) afterElectorEnd(end electorEnd) ending {
	switch {
	case end.hasGivenUp:
		e.why = gaveUp
	case e.why != notEnding: // We have cancelled the elector, or it has asked for the release before.
	case end.asksForRelease:
		e.why = resigned
	case end.stepDown != notEnding:
		e.why = end.stepDown
	default:
		e.why = left
	}
	switch {
	case e.driver == plainManager:
		return e.reaching(returned)
	case e.driver == PlainElector && end.asksForRelease: // The program wants a handover, and may never call the CancelFunc.
		return e.reaching(mayExit)
	default:
		return e
	}
}

// reaching returns what is known once the program has reached a stage.
func (e ending) reaching(s stage) ending {
	abandonsRunnables := e.isInManager() && e.why == gaveUp
	if !abandonsRunnables {
		e.stage = max(e.stage, s)
	}
	return e
}

// mayWriteLast reports whether a last write may delay OnStoppedLeading: the stores have answered so far, and the lease may have to expire.
func (e ending) mayWriteLast() bool {
	return e.why == left || e.why == asked && e.stage == working && !e.isInManager()
}

// timeForCallback returns how long OnStoppedLeading waits for OnStartedLeading to return. Work that only OnStoppedLeading stops must still
// get its margin within the validity.
func (e ending) timeForCallback(margin, validity time.Duration) time.Duration {
	if e.why != asked {
		return 0
	}
	return min(margin, validity-margin)
}

// marginOf returns the time that client-go gives the work of a leader that cannot renew. It is a second at least, because client-go
// cuts the LeaseDuration to whole seconds, which can leave less than the RenewDeadline.
func marginOf(leaseDuration, renewDeadline time.Duration) time.Duration {
	return max(leaseDuration-renewDeadline, time.Second)
}
