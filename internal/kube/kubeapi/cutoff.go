package kubeapi

import (
	"context"
	"time"
)

// ProbeCutOff reports whether the server has stopped answering this process at the time since, or
// before. Unless the history shows that already, it sends a probe, and waits for up to limit.
func (e *Election) ProbeCutOff(since time.Time, limit time.Duration) bool {
	m := e.monitor.Load()
	v, probe := m.view(), m.probeWithoutLease
	if e.cfg.ReadLease != nil {
		probe = e.probe
	}
	if !v.hasAnswered || v.hasAnsweredSince(since) || probe == nil {
		return false
	}
	limit = min(limit, v.allow(maxSilence))
	if !v.silence.since.IsZero() {
		limit -= time.Since(v.silence.since)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	go probe(ctx) // A credential plugin may ignore ctx.
	for ; !v.hasAnsweredSince(since) && !v.isAway && ctx.Err() == nil; v = m.view() {
		select {
		case <-v.changed:
		case <-ctx.Done():
		}
	}
	return !v.hasAnsweredSince(since)
}

func (h history) hasAnsweredSince(t time.Time) bool { return !h.isAway && h.answeredAt.After(t) }
