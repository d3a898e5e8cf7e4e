package candidate

import (
	"log/slog"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/outage"
	"github.com/ndyakov/go-redlock/internal/warning"
)

// Warner tells package slog what needs a person, for a program that has given no logger. Such a program would otherwise look like a
// follower. A nil *Warner does nothing. Only one goroutine may use a Warner.
type Warner struct {
	election      slog.Attr
	leaseDuration time.Duration

	failures  outage.Streak
	lastEpoch uint64
}

// NewWarner returns a Warner, or nil if the program has given a logger.
func NewWarner(given logr.Logger, election slog.Attr, leaseDuration time.Duration) *Warner {
	if !given.IsZero() {
		return nil
	}
	return &Warner{election: election, leaseDuration: leaseDuration}
}

// RecordAttempt takes the result of a request to Redis. It warns of a refusal at once, and of other errors after a LeaseDuration.
func (w *Warner) RecordAttempt(err error) {
	if w == nil {
		return
	}
	hasFailed := err != nil && !IsContended(err)
	failingFor := w.failures.Record(hasFailed)
	if !hasFailed {
		return
	}
	if message := warningFor(err, failingFor, w.leaseDuration); message != "" {
		warning.Log(time.Minute, message, w.election, slog.String("error", Explain(err)))
	}
}

// warningFor returns the message for attempts that have failed for this long, or "" while the error may pass by itself.
func warningFor(err error, failingFor, leaseDuration time.Duration) string {
	switch {
	case RefusesUser(err):
		return "Redis refuses this process, so it cannot lead: check the user, the password and the rights"
	case failingFor < leaseDuration:
		return ""
	case IsOfFenceFloor(err):
		return "Config.FenceFloor fails, so this process cannot lead: check the source of the floor"
	default:
		return "Redis is away or fails, so this process cannot lead: check the address and the server"
	}
}

// RecordEpoch takes the latest epoch that was observed, and warns if it is lower than the one before.
func (w *Warner) RecordEpoch(epoch uint64) {
	if w == nil || epoch == 0 {
		return
	}
	if epoch < w.lastEpoch {
		warning.Log(time.Minute, "The epoch went back, because Redis has lost data: give Redis persistence, or set Volatile for the Manager",
			w.election, slog.Uint64("epoch", epoch), slog.Uint64("before", w.lastEpoch))
	}
	w.lastEpoch = epoch
}

// WarnOfDataLoss makes a candidate without a logger warn of a Redis without persistence. Call it before the first campaign.
func (c *Candidate) WarnOfDataLoss() { leases.WarnThroughSlog(c.witness) }

// WarnWithoutEpoch says once why t has no epoch, if it has none. Call it when the program asks for the epoch.
func (t *Term) WarnWithoutEpoch() {
	c := t.candidate
	if t.Epoch != 0 || c == nil {
		return
	}
	const message = "The program asks for an epoch, and gets 0: with a Redlock Manager, set Config.QuorumFencing"
	c.warnsWithoutEpoch.Do(func() {
		if c.Logger.IsZero() {
			warning.Log(warning.Never, message, slog.String("lease", c.Election))
		} else {
			c.Logger.Info(message)
		}
	})
}
