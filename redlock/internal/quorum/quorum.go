// Package quorum has the decisions of the Redlock algorithm as functions of values: they do no I/O and read no clock. See
// https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/.
package quorum

import (
	"math"
	"slices"
	"time"
)

// Of returns the smallest majority of n nodes.
func Of(n int) int { return n/2 + 1 }

// Drift returns the part of a TTL that does not count as validity: clocks run at different speeds, and keys expire with
// a precision of a millisecond.
func Drift(ttl time.Duration, factor float64) time.Duration {
	return time.Duration(math.Ceil(float64(ttl)*factor)) + 2*time.Millisecond
}

// Validity returns how long a lease remains valid when elapsed has passed since before its first command was sent.
func Validity(ttl, elapsed time.Duration, factor float64) time.Duration {
	return ttl - elapsed - Drift(ttl, factor)
}

// Verdict is the result of the answers to a phase.
type Verdict int

const (
	Undecided Verdict = iota // The result depends on the answers to come.
	Granted                  // A majority said yes.
	Refused                  // No majority can say yes, because too many nodes refused.
	Unknown                  // No majority can say yes, because too many nodes failed.
)

// Tally counts the answers of a phase.
type Tally struct {
	Size    int // Size is the number of all nodes.
	Granted int // So many nodes executed the command, and said yes.
	Refused int // So many nodes executed the command, and said no.
	Failed  int // So many nodes did not execute the command, or may not have.
}

func (t Tally) Pending() int { return t.Size - t.Granted - t.Refused - t.Failed }

// Verdict returns the result as soon as the answers to come cannot change it. It waits for a majority that refuses even
// if no majority can grant any more: a waiter must know whether somebody else has the lease, or too few nodes answer.
func (t Tally) Verdict() Verdict {
	quorum := Of(t.Size)
	switch {
	case t.Granted >= quorum:
		return Granted
	case t.Refused > t.Size-quorum:
		return Refused
	case t.Granted+t.Pending() >= quorum, t.Refused+t.Pending() > t.Size-quorum:
		return Undecided
	default:
		return Unknown
	}
}

// Reached returns the longest duration that a majority of n nodes reaches. A node without a duration in ds counts as
// 0.
func Reached(ds []time.Duration, n int) time.Duration {
	quorum := Of(n)
	if len(ds) < quorum {
		return 0
	}
	sorted := slices.Sorted(slices.Values(ds))
	return sorted[len(sorted)-quorum]
}
