package endings

import (
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

// never is the time of something that has not happened.
const never = 1000 * time.Hour

type outcome struct {
	couldExit, stopped, followed time.Duration // These count from the event.

	next   string            // The identity of the next leader.
	reason redlock.EndReason // What the history says of a step-down.
}

func (o outcome) String() string {
	return fmt.Sprintf("could exit at %.2f, stopped at %.2f, followed at %.2f", o.couldExit.Seconds(), o.stopped.Seconds(), o.followed.Seconds())
}

func (c Cell) losesAPIServer() bool {
	return c.event == apiHangs || c.event == apiRefuses || c.event == unhealthyAndHangs
}

func (c Cell) isAsked() bool {
	return c.event == stepDown || c.event == handover || c.event == handoverInPod
}

func (c Cell) namesSuccessor() bool {
	return c.event == handover || c.event == handoverInPod || c.event == handoverAndKill
}

func (c Cell) keepsLeader() bool {
	return c.Store == OrLease && (c.event == redisHangs || c.event == redisForgets)
}

func (c Cell) judge(got outcome) error {
	gap := got.followed - got.stopped
	switch {
	case c.keepsLeader() && got != outcome{couldExit: never, stopped: never, followed: never}:
		return errors.New("the term has ended")
	case c.keepsLeader():
		return nil
	case got.followed == never:
		return errors.New("nobody follows")
	case gap < 0 && !c.mayOverlap():
		return fmt.Errorf("two leaders work for %v", -gap)
	case c.Store == plainLease:
		return nil
	case c.namesSuccessor() && got.next != successor:
		return fmt.Errorf("%s leads instead of the successor", got.next)
	case c.event == stepDown && c.Store == OrLease && got.next == restarted:
		return errors.New("the leader that has stepped down leads again")
	case c.isAsked() && got.reason != redlock.EndSteppedDown, c.event == unhealthy && got.reason != redlock.EndUnhealthy:
		return fmt.Errorf("the history says %q", got.reason)
	case gap > c.longestGap():
		return fmt.Errorf("nobody works for %v, want at most %v", gap, c.longestGap())
	case c.getsMargin() && got.followed-got.couldExit < c.margin():
		return fmt.Errorf("the program has only %v to exit", got.followed-got.couldExit)
	case c.losesAPIServer() && got.couldExit > c.longestCutOff():
		return fmt.Errorf("the leader that is cut off stays for %v", got.couldExit)
	default:
		return nil
	}
}

// mayOverlap reports whether the program breaks a rule of docs/guarantees.md#what-your-program-must-do, or client-go itself overlaps.
func (c Cell) mayOverlap() bool {
	worksAfterStart := c.entrance.IsManager && c.work == inOnStopped
	worksAfterCancel := !c.entrance.IsManager && c.work != withContext && !c.exitsInOnStopped()
	switch c.event {
	case sigterm:
		return c.ReleaseOnCancel && (worksAfterStart || worksAfterCancel)
	case stepDown, handover, handoverInPod, unhealthy, redisForgets:
		return worksAfterStart
	case apiHangs: // client-go spends the margin on a release that hangs.
		return c.Store == plainLease && c.ReleaseOnCancel
	default:
		return false
	}
}

func (c Cell) exitsInOnStopped() bool {
	return !c.entrance.IsManager && (c.work == withProcess || c.work == blocking)
}

func (c Cell) callsCancelFunc() bool {
	return !c.entrance.IsManager && !c.entrance.SeesCallbacks && !c.exitsInOnStopped()
}

// getsMargin reports whether the next leader must wait for the margin, even if the work stops sooner.
func (c Cell) getsMargin() bool {
	if c.event == stepDown || c.event == handover || c.event == unhealthy {
		return c.exitsInOnStopped() || c.work == unseen
	}
	return c.losesAPIServer() && !c.callsCancelFunc()
}

// longestCutOff bounds the time until a leader without the API server can exit.
func (c Cell) longestCutOff() time.Duration {
	if c.Store != RedisAlone {
		return c.Lease + 3*c.Retry
	}
	// Three checks fail, a follower waits for three more, and the next renewal finds its request.
	const checkTimeout = 2500 * time.Millisecond
	return max(c.Lease+3*c.Retry, 7*c.Retry+checkTimeout+stopTime)
}

// longestGap bounds the time from the end of the work to the next leader.
func (c Cell) longestGap() time.Duration {
	const atOnce = 100 * time.Millisecond
	poll := c.Retry * 22 / 10 // client-go's follower sleeps for up to this long.
	afterMargin, afterExpiry := c.margin()*11/10+atOnce, c.Lease+poll
	switch c.event {
	case sigterm:
		if c.ReleaseOnCancel {
			return atOnce
		}
	case stepDown, handover, handoverInPod, unhealthy:
		switch {
		case !c.exitsInOnStopped() && c.work != unseen:
			return atOnce
		case c.work != blocking && (c.ReleaseOnCancel || c.entrance.SeesCallbacks):
			return afterMargin + poll
		}
	case redisForgets: // The lock delay begins when a follower notices the loss.
		return 2 * c.Lease
	case apiHangs, apiRefuses:
		switch {
		case c.Store == AndLease:
		case c.callsCancelFunc():
			return c.Retry/10 + atOnce
		default:
			return afterMargin + c.Retry/2
		}
	}
	return afterExpiry
}
