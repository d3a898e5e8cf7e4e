package redlock

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// These errors are wrapped with the operation and the key, so check for them with errors.Is.
var (
	// ErrNotAcquired means that another client holds the lease, or that too few nodes responded. QuorumError.Contended distinguishes the
	// two.
	ErrNotAcquired = errors.New("lease not acquired")

	// ErrAlreadyHeld means that this Lock already holds the lease, or that the call is inside a Manager.Do that holds it.
	ErrAlreadyHeld = errors.New("lease already held by this lock")

	// ErrNotHeld means that there is no lease to extend, release or change.
	ErrNotHeld = errors.New("lease not held")

	// ErrLockLost means that the lease expired, was deleted, or could not be renewed.
	ErrLockLost = errors.New("lease lost")

	// ErrFencingUnsupported means that WithFencingToken was used with a Redlock Manager, whose nodes have no common
	// counter. Use WithQuorumFencing instead.
	ErrFencingUnsupported = errors.New("WithFencingToken needs one Redis: use WithQuorumFencing with Redlock")

	// ErrInconclusive means that too few nodes responded to determine the result. A lease that was held is still held, except after Unlock.
	ErrInconclusive = errors.New("too few nodes answered")

	// ErrBusy means that another goroutine is in TryLock or Lock on this Lock.
	ErrBusy = errors.New("lock is busy: another goroutine is acquiring it; use a Lock for each")

	// ErrClosed means that the Manager is closed.
	ErrClosed = errors.New("manager is closed")
)

// QuorumError reports an operation that succeeded on fewer nodes than required, or a release that did not reach every node.
// Depending on the operation, it unwraps to
//   - ErrNotAcquired for an acquisition;
//   - ErrLockLost for a renewal, a release, SetMetadata, Store or Supersede if the lease is lost;
//   - ErrInconclusive for all others, if too few nodes responded, and for a release if it is unknown whether the lease was lost;
//   - nothing for a release that a majority confirmed.
type QuorumError struct {
	// Operation is "acquire", "extend", "release", "read", "announce", "set metadata", "request release" and so on.
	Operation string

	Succeeded  int           // The operation succeeded on this many nodes.
	Required   int           // The operation had to succeed on this many nodes.
	NodeErrors map[int]error // NodeErrors is keyed by node index. A node that only refused the lease has no entry.

	key     string
	nodes   int           // The Manager has this many nodes.
	refused int           // On this many nodes somebody else, or nobody, held the key.
	heldFor time.Duration // Others hold the key on a majority for this long, as far as the nodes have answered.
	delay   time.Duration // A lock delay lasts for this much longer.
	delayed string        // delayed is the reason for the lock delay.
	late    bool          // A majority granted the lease after its validity had ended.
	cause   error
}

// Contended reports whether an acquisition failed because other holders have the lease on so many nodes that no majority was left.
// Otherwise too few nodes responded. A key that a failed call of this Manager has left is not
// another holder.
func (e *QuorumError) Contended() bool {
	return e.Operation == "acquire" && e.refused > e.nodes-e.Required
}

// Refusal returns the error of a contended TryLock. It is for a wrapper that finds, while holding the lease, that another holder has done
// the work, and whose callers test for contention.
//
// Deprecated: It exists for the cron modules. Return an error of your own, or wrap ErrNotAcquired.
func (l *Lock) Refusal() error { return l.refusal() }

// contention returns the error of an attempt that every node has refused.
func (l *Lock) contention() *QuorumError {
	n := len(l.m.peers)
	return &QuorumError{Operation: "acquire", Required: l.m.Quorum(), key: l.key, nodes: n, refused: n, cause: ErrNotAcquired}
}

// Split reports whether a majority of the nodes responded to an acquisition, and others had the lease on some of them. Unless one of those
// holds it, contenders have collided, and another attempt may succeed soon.
//
// Deprecated: It exists for elections. TryLock and Lock retry automatically after a collision; use Contended.
func (e *QuorumError) Split() bool { return e.isSplit() }

func (e *QuorumError) isSplit() bool {
	return e.Operation == "acquire" && e.refused > 0 && len(e.NodeErrors) < e.Required
}

// hasSilentNode reports whether another attempt would wait for a node again.
func (e *QuorumError) hasSilentNode() bool {
	for _, err := range e.NodeErrors {
		if !transport.NotExecuted(err) {
			return true
		}
	}
	return false
}

// isOutage reports whether an acquisition failed because too few nodes answered.
func (e *QuorumError) isOutage() bool {
	return !e.Contended() && len(e.NodeErrors) > e.nodes-e.Required
}

// refusesPassword reports whether so many nodes have refused the password that no majority is left.
func (e *QuorumError) refusesPassword() bool {
	refused := 0
	for _, err := range e.NodeErrors {
		if transport.IsUnauthenticated(err) {
			refused++
		}
	}
	return refused > e.nodes-e.Required
}

// Gone reports whether a call by the holder, such as a renewal or a release, failed because a majority of the nodes no longer has the
// lease: it was deleted, or the nodes lost their data. Otherwise too few nodes responded.
func (e *QuorumError) Gone() bool {
	ofHolder := slices.Contains([]string{"extend", "release", opSetMetadata, opStore, opSupersede}, e.Operation)
	return ofHolder && e.refused > e.nodes-e.Required
}

const opSetMetadata, opStore, opSupersede = "set metadata", "store", "supersede"

func (e *QuorumError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "redlock: %s", e.Operation)
	if e.key != "" {
		fmt.Fprintf(&b, " %q", e.key)
	}
	if e.cause != nil {
		fmt.Fprintf(&b, ": %v", e.cause)
	}
	fmt.Fprintf(&b, ": %d succeeded, %d required", e.Succeeded, e.Required)
	switch {
	case e.delay > 0:
		fmt.Fprintf(&b, ", delayed for up to %v because its last holder may still work: %s", e.delay, e.delayed)
	case e.late:
		b.WriteString(", but too late: the TTL is too short for this network")
	case e.refused > 0 && e.Operation == "acquire":
		fmt.Fprintf(&b, ", held by somebody else on %d", e.refused)
	case e.refused > 0:
		fmt.Fprintf(&b, ", no longer there on %d", e.refused)
	}
	for _, i := range slices.Sorted(maps.Keys(e.NodeErrors)) {
		fmt.Fprintf(&b, "; node %d: %v", i, transport.WithAdvice(e.NodeErrors[i]))
	}
	return b.String()
}

// Unwrap returns the error that QuorumError documents for the operation.
func (e *QuorumError) Unwrap() error { return e.cause }

// LossReason says why a lease was lost, as shown in logs and metrics.
type LossReason string

const (
	// LossExpired means that the validity ended without a renewal: the process was paused, or does not renew the lease.
	LossExpired LossReason = "expired"

	// LossUnreachable means that too few nodes confirmed a renewal.
	LossUnreachable LossReason = "unreachable"

	// LossGone means that the lease was deleted, or that Redis has lost its data.
	LossGone LossReason = "gone"
)

// ReasonForLoss returns the reason for a lost lease, given the error from Lock.Err or an EventLost.
func ReasonForLoss(err error) LossReason {
	var q *QuorumError
	switch {
	case !errors.As(err, &q):
		return LossExpired
	case q.Gone():
		return LossGone
	default:
		return LossUnreachable
	}
}

// failed wraps err with the operation and the key.
func failed(operation, key string, err error) error {
	return fmt.Errorf("redlock: %s %q: %w", operation, key, err)
}

// invalid reports bad input by the name and the value of the field.
func invalid(field string, value any, why string) error {
	return fmt.Errorf("redlock: %s is %v: %s", field, value, why)
}

// errReplyLost is the error of a node that has nothing to release, but whose first reply was lost: that release may have deleted
// the key, or the lease may have been lost before.
var errReplyLost = errors.New("the reply to the release was lost: perhaps it deleted the lease, or the lease was gone already")

var errUnexpectedReply = errors.New("the node's reply is not of the expected form")

// errCounterMoved explains that a node granted the lease, but refused its fencing token.
var errCounterMoved = errors.New("it granted the lease, but another lease has raised its counter meanwhile: " +
	"with Redlock, give each lock its own counter")

// errOwnKey explains that a node refused the lease because it has the key of this attempt. A command whose reply was lost is repeated.
var errOwnKey = errors.New("it refused the lease because it already had the key of this attempt: an earlier reply was lost")
