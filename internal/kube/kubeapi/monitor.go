package kubeapi

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// Log has the arguments of logr's Info.
type Log func(message string, keysAndValues ...any)

// Monitor knows how one API server answers this process. It is safe for concurrent use.
type Monitor struct {
	log Log

	// probeWithoutLease is nil unless the Monitor comes from a rest.Config.
	probeWithoutLease func(context.Context)

	mu      sync.Mutex
	history history
	lastErr error         // lastErr comes from our last own request that was not served.
	changed chan struct{} // Each change closes and replaces it.
	outage  outage.Tracker

	queue      queue
	supervisor supervisor
	members    []*member

	// suspects has the connections of our own requests since the last answer, each with the time of its first such request.
	suspects map[net.Conn]time.Time

	watches   map[*openWatch]struct{}
	lastWatch *openWatch // It may have ended.
}

// NewMonitor returns a Monitor that can probe only while an Election runs on it. It does no I/O.
func NewMonitor(log Log) *Monitor {
	return &Monitor{log: log, changed: make(chan struct{}), suspects: make(map[net.Conn]time.Time), watches: make(map[*openWatch]struct{})}
}

// update changes the state, and wakes all that wait for a change.
func (m *Monitor) update(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
	m.wake()
}

// wake wakes all that wait for a change. The caller holds m.mu.
func (m *Monitor) wake() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// view is the state of a Monitor at one moment.
type view struct {
	history
	lastErr error
	changed <-chan struct{}
}

func (m *Monitor) view() view {
	m.mu.Lock()
	defer m.mu.Unlock()
	return view{m.history, m.lastErr, m.changed}
}

// recordSend wakes the supervisor only for our own requests, because no other request begins a silence.
func (m *Monitor) recordSend(t trip) trip {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t.isOwn {
		m.wake()
	}
	return m.history.recordSend(t, time.Now())
}

func (m *Monitor) recordResult(t trip, err error) {
	m.update(func() {
		h, now := &m.history, time.Now()
		before := *h
		h.recordResult(t, outcomeOf(err), now)
		if t.isOwn && outcomeOf(err) != served {
			m.lastErr = err
		}
		if h.silence.since.IsZero() {
			clear(m.suspects)
		}
		m.queue.release(before, *h, now)
		if before.isAway && !h.isAway || before.hasOutage(Read, now) && !h.hasOutage(Read, now) {
			m.renewLeases()
		}
	})
}

// ErrServerLost is wrapped by the error of Check if the server has answered before.
var ErrServerLost = errors.New("asking the API server")

// Check returns an error while this process cannot use the API server.
func (m *Monitor) Check(ctx context.Context) error {
	before := m.view()
	isStale := m.refresh()
	if isStale {
		m.awaitResult(ctx, before)
		m.reconnectIfDue()
	}
	v := m.view()
	isStale = isStale && time.Since(v.answeredAt) >= v.allow(maxSilence)
	if !isStale && !v.hasOutage(Read, time.Now()) {
		return nil
	}
	if !v.hasAnswered {
		return fmt.Errorf("asking the API server: %w", v.cause(Read))
	}
	return fmt.Errorf("%w: %w", ErrServerLost, v.cause(Read))
}

// awaitResult waits for the next answer or failure. It gives up shortly before ctx ends, because the caller's own timeout
// would not name the API server.
func (m *Monitor) awaitResult(ctx context.Context, before view) {
	timeout := before.allow(maxSilence)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)*9/10)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for v := before; v.results == before.results && ctx.Err() == nil; v = m.view() {
		select {
		case <-v.changed:
		case <-ctx.Done():
		}
	}
}

// Err returns an error if only a new process can use the server again.
func (m *Monitor) Err() error {
	defer m.refresh() // The next call needs a new result, and informers that get a 401 keep no supervisor running.
	return m.untrustedErr(firstPatience)
}

func (m *Monitor) untrustedErr(after time.Duration) error {
	switch v := m.view(); {
	case v.untrustedFor() < after:
		return nil
	case isUnknownCA(v.lastErr):
		return ErrUnknownCA
	default:
		return ErrUnauthorized
	}
}

// cause returns the reason for an outage.
func (v view) cause(kind Kind) error {
	if v.isAway || v.silence.hasFailed || kind == Write && v.writesFail {
		return v.lastErr
	}
	return errors.New("it does not answer")
}

// logOutage logs one line at each end of an outage, in the place of the errors that the waiting requests would have caused.
func (m *Monitor) logOutage() {
	m.mu.Lock()
	news, lasted, now := outage.NoNews, "", time.Now()
	v, kind := view{history: m.history, lastErr: m.lastErr}, m.provableKind(Write)
	switch {
	case !v.hasOutage(kind, now):
		news, lasted = m.outage.Record(false, now)
	case m.queue.has(Write) || m.queue.has(Read) && v.hasOutage(Read, now):
		news, lasted = m.outage.Record(true, now)
	}
	log := m.logger()
	m.mu.Unlock()
	switch news {
	case outage.Begins:
		log("Requests to the API server fail; they wait until it serves them again", "reason", v.cause(kind).Error())
	case outage.Ends:
		log("The API server serves requests again", "after", lasted)
	}
}
