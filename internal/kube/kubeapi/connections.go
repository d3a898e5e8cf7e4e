package kubeapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"time"
)

// onConn returns a context whose requests call record with their connection, under m.mu.
func (m *Monitor) onConn(ctx context.Context, record func(net.Conn)) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		m.mu.Lock()
		defer m.mu.Unlock()
		record(info.Conn)
	}})
}

// traceSuspects returns the context for one of our own requests.
func (m *Monitor) traceSuspects(ctx context.Context, t trip) context.Context {
	return m.onConn(ctx, func(conn net.Conn) {
		if _, isKnown := m.suspects[conn]; isKnown {
			return
		}
		m.suspects[conn] = time.Now()
		if time.Since(t.sentAt) < pace { // The connection is then overdue when a request with a timeout of firstPatience gives up.
			m.suspects[conn] = t.sentAt
		}
	})
}

// openWatch is the body of an informer's watch.
type openWatch struct {
	io.ReadCloser
	request   *http.Request
	transport http.RoundTripper
	conn      net.Conn // Monitor.mu guards it.
	forget    func()
}

// sendWatch sends a watch, and remembers it until it ends. An open watch shows no failure, so the supervisor probes for it.
func (m *Monitor) sendWatch(next http.RoundTripper, r *http.Request) (*http.Response, error) {
	w := &openWatch{request: r, transport: next}
	answer, err := next.RoundTrip(r.WithContext(m.onConn(r.Context(), func(conn net.Conn) { w.conn = conn })))
	if err != nil || answer.StatusCode != http.StatusOK {
		return answer, err
	}
	m.update(func() { m.watches[w], m.lastWatch = struct{}{}, w })
	stop := m.supervise()
	w.forget = func() {
		m.update(func() { delete(m.watches, w) })
		stop()
	}
	w.ReadCloser, answer.Body = answer.Body, w
	return answer, nil
}

func (w *openWatch) Close() error {
	defer w.forget()
	return w.ReadCloser.Close()
}

// anyWatch returns a random open watch, so that one broken resource does not speak for all. It returns nil if there is none.
func (m *Monitor) anyWatch() *openWatch {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.watches) == 0 {
		return nil
	}
	return slices.Collect(maps.Keys(m.watches))[rand.N(len(m.watches))]
}

// sampleWatch returns a watch whose resource a probe can list. It prefers an open one, and returns nil if there has never been any.
func (m *Monitor) sampleWatch() *openWatch {
	open := m.anyWatch()
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(open, m.lastWatch)
}

// HasWatched reports whether this process has a cache, which a restore of etcd would spoil.
func (m *Monitor) HasWatched() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lastWatch != nil
}

// reconnectIfDue closes a connection that serves nothing. HTTP/2 would keep it open for as long as the server answers pings. The
// connections of all watches are closed with it, because one that is full of watches carries no request that could fail.
func (m *Monitor) reconnectIfDue() {
	var overdue, others []net.Conn
	m.mu.Lock()
	patience, mayHelp := m.history.patience()
	for conn, since := range m.suspects {
		if mayHelp && time.Since(since) >= patience {
			overdue = append(overdue, conn)
			delete(m.suspects, conn)
		}
	}
	if len(overdue) > 0 {
		others = slices.Collect(maps.Keys(m.suspects))
		for w := range m.watches {
			others = append(others, w.conn)
		}
	}
	log := m.logger()
	m.mu.Unlock()

	if len(overdue) > 0 && !m.sharesHost() && closeAll(overdue) {
		closeAll(others)
		m.update(func() { m.history.silence.reconnects++ })
		log("Connecting to the API server again: it serves no request on the open connection", "after", patience.Round(time.Second).String())
	}
}

// closeAll reports whether any of conns was still open.
func closeAll(conns []net.Conn) (wasOpen bool) {
	for _, conn := range conns {
		if secure, ok := conn.(*tls.Conn); ok { // Its own Close would write to the silent server.
			conn = secure.NetConn()
		}
		if conn != nil && conn.Close() == nil {
			wasOpen = true
		}
	}
	return wasOpen
}
