package candidate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// These are the causes with which the context of work ends. Package election exports and explains them.
var (
	ErrLost        = fmt.Errorf("leadership lost: %w", redlock.ErrLockLost)
	ErrSteppedDown = errors.New("leader is stepping down")
	ErrUnhealthy   = fmt.Errorf("%w: it is unhealthy", ErrSteppedDown)
	ErrStopping    = errors.New("leader is stopping")
)

// IsContended reports whether an attempt has failed because another process has the lease, or may still have it.
func IsContended(err error) bool {
	var q *redlock.QuorumError
	return errors.As(err, &q) && q.Contended()
}

// IsTaken reports whether an attempt has failed because another process has the lease. A lock delay does not count.
func IsTaken(err error) bool { return IsContended(err) && redlock.DelayOf(err) == 0 }

// IsSplit reports whether candidates may have collided, each with a part of the nodes.
func IsSplit(err error) bool { return leases.IsSplit(err) }

// Refusal returns an error for which IsContended is true. It is for a term that finds its work done.
func (t *Term) Refusal() error { return leases.Refusal(t.Lock) }

// floorError is an error of Config.FenceFloor.
type floorError struct{ error }

func (e floorError) Unwrap() error { return e.error }

// IsOfFenceFloor reports whether an attempt has failed because of an error of Config.FenceFloor.
func IsOfFenceFloor(err error) bool { return errors.As(err, new(floorError)) }

// IsNoPermission reports whether the Redis user lacks a right.
func IsNoPermission(err error) bool {
	return anyNode(err, func(err error) bool { return redis.HasErrorPrefix(err, "NOPERM") })
}

// RefusesUser reports whether Redis has refused the password, or the user lacks any right that a lease needs.
func RefusesUser(err error) bool { return anyNode(err, leases.RefusesUser) }

// IsTimeout reports whether a node has not answered in time.
func IsTimeout(err error) bool {
	return anyNode(err, func(err error) bool { return errors.Is(err, context.DeadlineExceeded) })
}

// IsLate reports whether a request has failed for lack of a reply, so that another one may succeed.
func IsLate(err error) bool { return IsTimeout(err) && !IsContended(err) && !IsOfFenceFloor(err) }

// IsClosed reports whether the Manager or a client is closed.
func IsClosed(err error) bool {
	return errors.Is(err, redlock.ErrClosed) || anyNode(err, func(err error) bool { return errors.Is(err, redis.ErrClosed) })
}

// Explain returns the text of err for a person. With a single Redis it leaves out the count of votes.
func Explain(err error) string {
	var q *redlock.QuorumError
	if errors.As(err, &q) && q.Required == 1 && q.NodeErrors[0] != nil {
		return leases.WithAdvice(q.NodeErrors[0]).Error()
	}
	return err.Error()
}

// anyNode tests err, and the errors of its nodes.
func anyNode(err error, is func(error) bool) bool {
	var q *redlock.QuorumError
	return is(err) || errors.As(err, &q) && slices.ContainsFunc(slices.Collect(maps.Values(q.NodeErrors)), is)
}
