package kubeapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/ndyakov/go-redlock/internal/outage"
)

// Config configures a Monitor.
type Config struct {
	// Durations is a function, because client-go tells its LeaseDuration only when it first tries to lead.
	Durations func() Durations

	// Probe is a read that fails in an outage.
	Probe func(context.Context) error

	// HasLease says that Do gets the requests for a Lease. A healthy process then sends no probes.
	HasLease bool

	// IsReady asks a server that answers again whether it has finished its start. Only Wrap needs it.
	IsReady func(context.Context) bool

	// Log has the arguments of logr's Info.
	Log func(message string, keysAndValues ...any)
}

// Monitor knows how one API server answers this process. It is safe for concurrent use.
type Monitor struct {
	cfg Config

	mu      sync.Mutex
	history history
	demand  demand
	changed chan struct{} // Each change closes and replaces it.
	lastErr error         // lastErr comes from our last own request that was not served.

	// conns are the connections of our own requests since the last answer. connected ends when they are closed.
	conns      map[net.Conn]struct{}
	connected  context.Context
	disconnect context.CancelCauseFunc

	renew      func()          // Lead sets renew for the length of a term.
	waits      context.Context // Requests may wait until it ends. It is nil before Run.
	hasWatched bool
	outage     outage.Tracker
}

// NewMonitor returns a Monitor. It does no I/O.
func NewMonitor(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, demand: demand{hasLease: cfg.HasLease}, changed: make(chan struct{}), conns: make(map[net.Conn]struct{})}
	m.connected, m.disconnect = context.WithCancelCause(context.Background())
	return m
}

// update changes the state, and wakes all that wait for a change.
func (m *Monitor) update(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change()
	close(m.changed)
	m.changed = make(chan struct{})
}

// view is the state of a Monitor at one moment.
type view struct {
	history
	verdict verdict
	lastErr error
	changed <-chan struct{}
}

func (m *Monitor) view(kind Kind) view {
	d := m.cfg.Durations()
	m.mu.Lock()
	defer m.mu.Unlock()
	return view{m.history, judge(m.history, kind, d, time.Now()), m.lastErr, m.changed}
}

// ownRequest is the key that marks the context of a request of Do, so that the transport never lets it wait.
type ownRequest struct{}

// Do sends one of the election's own requests, with a timeout, and records its result.
func (m *Monitor) Do(ctx context.Context, kind Kind, request func(context.Context) error) error {
	var connected context.Context
	sent := time.Now()
	m.update(func() {
		m.history.recordSend(kind, sent)
		connected = m.connected
	})
	traced := httptrace.WithClientTrace(context.WithValue(ctx, ownRequest{}, true), &httptrace.ClientTrace{GotConn: m.recordConn})
	bounded, cancel := context.WithTimeout(traced, m.cfg.Durations().timeout(kind))
	defer cancel()
	defer context.AfterFunc(connected, cancel)()

	err := request(bounded)
	if err != nil && ctx.Err() != nil { // A caller that gives up learns nothing about the server.
		return err
	}
	if outcomeOf(err) == failed && connected.Err() != nil {
		err = context.Cause(connected)
	}
	m.record(kind, sent, err)
	m.reconnectIfDue()
	return err
}

func (m *Monitor) recordConn(info httptrace.GotConnInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns[info.Conn] = struct{}{}
}

func (m *Monitor) record(kind Kind, sent time.Time, err error) {
	m.update(func() {
		h, o := &m.history, outcomeOf(err)
		wasAway := h.isAway
		h.recordResult(kind, o, sent, time.Now())
		if o != served {
			m.lastErr = err
		}
		if h.silentSince.IsZero() {
			clear(m.conns)
		}
		if wasAway && !h.isAway {
			m.retryWrite()
		}
	})
}

// retryWrite lets a leader whose writes fail renew its Lease now. The caller holds m.mu.
func (m *Monitor) retryWrite() {
	if m.history.writesFail && m.renew != nil {
		m.renew()
	}
}

func outcomeOf(err error) outcome {
	var status apierrors.APIStatus
	switch {
	case err == nil:
		return served
	case errors.As(err, &status):
		return outcomeOfStatus(int(status.Status().Code))
	default:
		return failed
	}
}

func outcomeOfStatus(code int) outcome {
	switch {
	case code < http.StatusBadRequest || code == http.StatusNotFound || code == http.StatusConflict:
		return served
	case code == http.StatusUnauthorized:
		return unauthorized
	case code < http.StatusInternalServerError:
		return denied
	default:
		return failed
	}
}

// reconnectIfDue closes connections on which nothing is served. With HTTP/2 all clients of a process share one, and it stays open for
// as long as the server answers pings.
func (m *Monitor) reconnectIfDue() {
	d := m.cfg.Durations()
	var closing map[net.Conn]struct{}
	m.mu.Lock()
	if now := time.Now(); judge(m.history, Read, d, now) == reconnect {
		m.history.reconnectedAt = now
		m.disconnect(fmt.Errorf("the API server has served no request for %v: %w", d.deadline(), context.DeadlineExceeded))
		m.connected, m.disconnect = context.WithCancelCause(context.Background())
		closing, m.conns = m.conns, make(map[net.Conn]struct{})
	}
	m.mu.Unlock()

	wasOpen := false
	for conn := range closing {
		if secure, ok := conn.(*tls.Conn); ok { // Its own Close would write to the silent server.
			conn = secure.NetConn()
		}
		wasOpen = conn.Close() == nil || wasOpen
	}
	if wasOpen {
		m.cfg.Log("Connecting to the API server again: it serves no request on the open connection", "after", d.deadline().String())
	}
}

// The reasons for which only a new process can work again.
var (
	ErrRestored     = errors.New("the Kubernetes Lease has gone back to an earlier version, as after a restore of etcd, so this process must restart to fill its caches again")
	ErrUnauthorized = errors.New("the API server no longer accepts the credentials (401), so this process must restart to read them again")
)

// RecordWatch records that this process has a cache, which a restore of etcd would spoil.
func (m *Monitor) RecordWatch() { m.update(func() { m.hasWatched = true }) }

// RecordRestore records that the Lease has gone backwards. A watch from before then waits for versions that do not exist.
func (m *Monitor) RecordRestore() {
	m.update(func() { m.history.hasStaleCache = m.hasWatched })
}

// Err returns why this process must not lead, or nil.
func (m *Monitor) Err() error { return m.view(Read).fatalErr() }

func (v view) fatalErr() error {
	switch {
	case v.verdict != endTerm:
		return nil
	case v.hasStaleCache:
		return ErrRestored
	default:
		return ErrUnauthorized
	}
}

// IsAnswering reports whether the server has answered a request just now.
func (m *Monitor) IsAnswering() bool {
	v := m.view(Read)
	return !v.isAway && time.Since(v.answeredAt) < 2*m.cfg.Durations().RetryPeriod
}

// CanWork returns an error while this replica should make way for one that reaches the API server. It sends no request.
func (m *Monitor) CanWork(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Durations().RetryPeriod*9/10) // The caller's own timeout would not name the API server.
	defer cancel()
	v := m.view(Read)
	for !v.hasAnswered() && !v.isAway && ctx.Err() == nil {
		select {
		case <-v.changed:
		case <-ctx.Done():
		}
		v = m.view(Read)
	}
	if v.hasAnswered() && v.verdict < makeWay {
		return nil
	}
	return fmt.Errorf("asking the API server: %w", v.cause())
}

// cause returns what has led to a verdict other than fine.
func (v view) cause() error {
	if v.lastErr == nil || v.verdict >= makeWay && !v.hasFailed {
		return errors.New("it does not answer")
	}
	return v.lastErr
}
