package kubeapi

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// awaitRecovery takes the failure of a request of the program. If an outage is the cause, it waits until that is over, and reports true.
// It reports false as soon as our own requests show that there is none, and when ctx or Run ends.
func (m *Monitor) awaitRecovery(ctx context.Context, kind Kind) bool {
	waits := m.addWaiter(kind)
	if waits == nil {
		return false
	}
	defer m.update(func() { m.demand.waiters-- })
	for hasSeenOutage := false; ctx.Err() == nil && waits.Err() == nil; {
		v := m.view(kind)
		switch {
		case v.verdict != fine:
			hasSeenOutage = true
			m.logOutage(kind, v.cause())
		case !v.isInDoubt[Read] && !v.isInDoubt[kind]:
			return hasSeenOutage
		}
		select {
		case <-v.changed:
		case <-ctx.Done():
		case <-waits.Done():
		}
	}
	return false
}

// addWaiter asks for a check if none has shown an outage yet. It returns the context of Run, or nil if no request may wait.
func (m *Monitor) addWaiter(kind Kind) (waits context.Context) {
	d := m.cfg.Durations()
	m.update(func() {
		h, now := &m.history, time.Now()
		if m.waits == nil || !h.hasAnswered() {
			return
		}
		waits = m.waits
		m.demand.waiters++
		switch {
		case judge(*h, kind, d, now) != fine:
		case kind == Read || m.renew == nil:
			h.recordDoubt(Read, d, now)
		case h.recordDoubt(Write, d, now):
			m.renew()
		}
	})
	return waits
}

// logOutage logs one line for each outage, in the place of the errors that the waiting requests would have caused.
// It judges again under the mutex, because the outage may have ended since the caller saw it.
func (m *Monitor) logOutage(kind Kind, cause error) {
	d := m.cfg.Durations()
	news := outage.NoNews
	m.mu.Lock()
	if now := time.Now(); judge(m.history, kind, d, now) != fine {
		news, _ = m.outage.Record(true, now)
	}
	m.mu.Unlock()
	if news == outage.Begins {
		m.cfg.Log("Requests to the API server fail; they wait until it serves them again", "reason", cause.Error())
	}
}

func (m *Monitor) logRecovery() {
	d := m.cfg.Durations()
	news, lasted := outage.NoNews, ""
	m.mu.Lock()
	needed := Read
	if m.renew != nil {
		needed = Write
	}
	if judge(m.history, needed, d, time.Now()) == fine {
		news, lasted = m.outage.Record(false, time.Now())
	}
	m.mu.Unlock()
	if news == outage.Ends {
		m.cfg.Log("The API server serves requests again", "after", lasted)
	}
}
