package kubeapi

import (
	"context"
	"sync"
	"time"
)

// supervisor is the goroutine of a Monitor. It runs for as long as it has a user: an open watch, a waiting request or an Election. So a
// program has nothing to start or to stop.
type supervisor struct {
	users int
	stop  func()
}

// supervise keeps the supervisor running until stop is called.
func (m *Monitor) supervise() (stop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.supervisor
	if s.users++; s.users == 1 {
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { m.run(ctx) })
		s.stop = func() {
			cancel()
			running.Wait()
		}
	}
	return sync.OnceFunc(func() {
		m.mu.Lock()
		s.users--
		isLast, stop := s.users == 0, s.stop
		m.mu.Unlock()
		if isLast {
			stop()
		}
	})
}

// run ends its probes with ctx. It does not wait for them, because a credential plugin ignores the context of a request.
func (m *Monitor) run(ctx context.Context) {
	defer m.logOutage()
	for ctx.Err() == nil {
		m.reconnectIfDue()
		m.logOutage()
		changed := m.view().changed
		probe, pause := m.step()
		if probe != nil {
			go probe(ctx)
		}
		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// step makes the attempt for the waiting requests if that is due. It returns a probe if the caller must send one, and the time until
// the next step.
func (m *Monitor) step() (probe func(context.Context), pause time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, now := &m.history, time.Now()
	probe, hasLease := m.probe()
	at, isNeeded := h.nextProbe(hasLease, len(m.watches) > 0)
	isDue := isNeeded && !at.After(now)
	if m.queue.claimAttempt(now) && m.attemptForWaiters(now) {
		isDue = true
	}

	pause = probePeriod
	if !h.silence.since.IsZero() { // A connection may become overdue.
		pause = pace
	}
	if isNeeded && !isDue {
		pause = min(pause, at.Sub(now))
	}
	if len(m.queue.waiters) > 0 {
		pause = min(pause, m.queue.nextAttempt.Sub(now))
	}
	if !isDue {
		return nil, pause
	}
	h.askedAt = now
	return probe, pause
}

// attemptForWaiters causes a request whose success would end the waits, and reports whether that must be a probe. The caller holds m.mu.
func (m *Monitor) attemptForWaiters(now time.Time) (needsProbe bool) {
	if m.history.hasOutage(Read, now) {
		return !m.queue.repeatOneRead()
	}
	if m.queue.has(Read) {
		return true
	}
	m.renewLeases()
	return false
}

// refresh reports whether the history is too old for a check. It then sees to it that a probe is under way.
func (m *Monitor) refresh() (isStale bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, now := &m.history, time.Now()
	switch probe, _ := m.probe(); {
	case m.supervisor.users > 0 || probe == nil:
		return !h.hasAnswered && !h.isAway
	case now.Sub(h.answeredAt) < pace:
		return false
	case now.Sub(h.askedAt) < pace:
		return !h.isAway
	default:
		h.askedAt = now
		// The probe may outlast the check, because a slow answer still informs the next one. It ends within maxPatience.
		go probe(context.Background())
		return true
	}
}
