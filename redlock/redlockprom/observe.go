package redlockprom

import (
	"context"
	"errors"
	"strings"

	"github.com/ndyakov/go-redlock/redlock"
)

// These are the values of the label "result" of an acquisition.
const (
	acquired  = "acquired"
	contended = "contended" // Somebody else has the lease.
	cancelled = "cancelled" // The caller's context, or the Manager, has ended.
	failed    = "failed"    // Too few nodes answered, or the caller's fence floor is not known.
)

// These are the values of the label "result" of a release. Its result may also be failed: no majority has confirmed, and the lease is
// undone or left to expire.
const (
	released   = "released"
	incomplete = "incomplete" // A majority has confirmed, and some other node has not.
	gone       = "gone"       // A majority did not have the lease any more.
)

// Observe counts e in the metrics. It implements redlock.Observer.
func (m *Metrics) Observe(e redlock.Event) {
	m.dropped.Add(float64(e.Dropped))
	name := m.nameOf(e.Key)
	with := func(value string) []string { return append(name[:len(name):len(name)], value) }
	seconds := e.Duration.Seconds()
	switch e.Kind {
	case redlock.EventWaiting:
		m.waiting.WithLabelValues(name...).Inc()
	case redlock.EventWaited:
		m.waiting.WithLabelValues(name...).Dec()
		m.waits.WithLabelValues(name...).Observe(seconds)
	case redlock.EventAcquired:
		m.held.WithLabelValues(name...).Inc()
		m.acquires.WithLabelValues(with(acquired)...).Observe(seconds)
	case redlock.EventRefused:
		m.acquires.WithLabelValues(with(refusal(e.Err))...).Observe(seconds)
	case redlock.EventRenewed:
		m.renewals.WithLabelValues(name...).Observe(seconds)
	case redlock.EventMissed:
		m.misses.WithLabelValues(name...).Inc()
	case redlock.EventLost:
		m.held.WithLabelValues(name...).Dec()
		m.losses.WithLabelValues(with(string(redlock.ReasonForLoss(e.Err)))...).Inc()
		m.tenures.WithLabelValues(name...).Observe(e.Held.Seconds())
	case redlock.EventReleased:
		m.held.WithLabelValues(name...).Dec()
		m.releases.WithLabelValues(with(releaseResult(e.Err))...).Observe(seconds)
		m.tenures.WithLabelValues(name...).Observe(e.Held.Seconds())
	}
}

// nameOf returns the value of the label for a key's name, or none if there is no such label.
func (m *Metrics) nameOf(key string) []string {
	if m.cfg.Name == nil {
		return nil
	}
	name := strings.ToValidUTF8(m.cfg.Name(key), "\uFFFD") // A label must be valid UTF-8, and a key need not be.
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.names[name] && len(m.names) >= m.cfg.MaxNames {
		name = Other
	}
	if !m.names[name] {
		m.names[name] = true
		m.begin([]string{name})
	}
	return []string{name}
}

// begin has every time series of a name begin at 0, so that the first loss is an increase.
func (m *Metrics) begin(name []string) {
	m.held.WithLabelValues(name...)
	m.waiting.WithLabelValues(name...)
	m.waits.WithLabelValues(name...)
	m.renewals.WithLabelValues(name...)
	m.misses.WithLabelValues(name...)
	m.tenures.WithLabelValues(name...)
	for _, result := range []string{acquired, contended, cancelled, failed} {
		m.acquires.WithLabelValues(append(name, result)...)
	}
	for _, result := range []string{released, incomplete, gone, failed} {
		m.releases.WithLabelValues(append(name, result)...)
	}
	for _, reason := range []redlock.LossReason{redlock.LossExpired, redlock.LossUnreachable, redlock.LossGone} {
		m.losses.WithLabelValues(append(name, string(reason))...)
	}
}

// refusal returns the result of an acquisition that has ended with err.
func refusal(err error) string {
	var q *redlock.QuorumError
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, redlock.ErrClosed):
		return cancelled
	case errors.As(err, &q) && q.Contended():
		return contended
	default:
		return failed
	}
}

// releaseResult returns the result of a release that has ended with err.
func releaseResult(err error) string {
	var q *redlock.QuorumError
	switch {
	case err == nil:
		return released
	case !errors.As(err, &q):
		return failed
	case q.Gone():
		return gone
	case errors.Is(err, redlock.ErrLockLost):
		return failed
	default:
		return incomplete
	}
}
