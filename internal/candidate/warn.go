package candidate

import (
	"log/slog"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/outage"
	"github.com/ndyakov/go-redlock/internal/warning"
)

// Warner tells package slog what needs a person, for a program that has given no logger. Such a program would otherwise look like a
// follower. A nil *Warner does nothing. Only one goroutine may call its Record methods.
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

// OwnerWarns is the logger of an election whose owner has one Warner for many elections. It means no logger, and no Warner either.
var OwnerWarns = logr.FromSlogHandler(slog.DiscardHandler)

// Warn logs the message, unless the process has logged it within the last minute.
func (w *Warner) Warn(message string, attrs ...slog.Attr) {
	if w != nil {
		warning.Log(time.Minute, message, append([]slog.Attr{w.election}, attrs...)...)
	}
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
		w.Warn(message, slog.String("error", Explain(err)))
	}
}

// warningFor returns the message for attempts that have failed for this long, or "" while the error may pass by itself.
func warningFor(err error, failingFor, leaseDuration time.Duration) string {
	switch {
	case RefusesUser(err):
		return "Redis refuses this process, so it cannot lead: check the user, the password and the permissions"
	case failingFor < leaseDuration:
		return ""
	case IsOfFenceFloor(err):
		return "Config.FenceFloor fails, so this process cannot lead: check the source of the floor"
	default:
		return "Redis is unavailable, so this process cannot lead: check the address and the server"
	}
}

// RecordEpoch takes the latest epoch that was observed, and warns if it is lower than the one before.
func (w *Warner) RecordEpoch(epoch uint64) {
	if w == nil || epoch == 0 {
		return
	}
	if epoch < w.lastEpoch {
		w.Warn("The epoch went back, because Redis has lost data: give Redis persistence, or set Volatile for the Manager",
			slog.Uint64("epoch", epoch), slog.Uint64("before", w.lastEpoch))
	}
	w.lastEpoch = epoch
}

// WarnThroughSlog gives a candidate without a logger a Warner, and makes it warn of a Redis without persistence. Call it before c is used.
func (c *Candidate) WarnThroughSlog(leaseDuration time.Duration) {
	if c.Warner = NewWarner(c.Logger, slog.String("lease", c.Election), leaseDuration); c.Warner != nil {
		leases.WarnThroughSlog(c.witness)
	}
}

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
