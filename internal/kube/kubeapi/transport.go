package kubeapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// Transport returns a transport whose requests to this host report to m, and wait if they fail.
func (m *Monitor) Transport(host string, next http.RoundTripper) http.RoundTripper {
	return &transport{monitor: m, host: host, waits: true, next: next}
}

// transport makes an outage look like a slow answer, so that the back-offs of informers and work queues stay short. It sends every
// request at once. Only one that has failed waits, so a wrong verdict delays nothing that would succeed.
type transport struct {
	monitor *Monitor
	host    string
	waits   bool
	next    http.RoundTripper
}

// WrappedRoundTripper lets client-go find the TLS settings and the idle connections.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != t.host || isStream(r) {
		return t.next.RoundTrip(r)
	}
	s := senderOf(r)
	call, isForLease := r.Context().Value(leaseCallKey{}).(*leaseCall)
	if r.Context().Value(monitoredKey{}) != nil || !isForLease && !t.canHold() {
		return t.send(r, s)
	}
	r = r.WithContext(markMonitored(r.Context()))
	if isForLease {
		return call.roundTrip(t, r)
	}
	answer, err := t.send(r, s)
	if s == other || !t.mayBeOutage(r, s, answer, err) {
		return answer, err
	}
	return t.hold(r, s, answer, err)
}

// canHold reports whether a failed request could wait here. If not, a transport further in may take charge of it.
func (t *transport) canHold() bool {
	t.monitor.mu.Lock()
	defer t.monitor.mu.Unlock()
	return t.waits && t.monitor.canNoticeOutage()
}

// send makes one round trip, and records it.
func (t *transport) send(r *http.Request, s sender) (answer *http.Response, err error) {
	trip := t.monitor.recordSend(tripOf(r, s))
	if s == watcher {
		answer, err = t.monitor.sendWatch(t.next, r)
	} else {
		answer, err = t.next.RoundTrip(r)
	}
	t.monitor.recordResult(trip, errorOf(r, answer, err))
	return answer, err
}

// hold takes a failure, and returns the result of the last attempt. A write that may have arrived is not repeated, but its error still
// waits for the end of the outage: the caller's next attempt then succeeds.
func (t *transport) hold(r *http.Request, s sender, answer *http.Response, err error) (*http.Response, error) {
	defer t.monitor.supervise()()
	waiting := r.Context()
	isEndlessWatch := s == watcher && waiting.Done() == nil // An informer from before client-go v0.33 cannot cancel its watch.
	if s != watcher || isEndlessWatch {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(waiting, maxWait)
		defer cancel()
	}
	for t.mayBeOutage(r, s, answer, err) {
		w := &waiter{sender: s, isRead: r.Method == http.MethodGet}
		if err == nil {
			buffer(answer)
			w.needs = tripOf(r, s).kind
		}
		mayRepeat := t.monitor.await(waiting, w)
		if isEndlessWatch && waiting.Err() != nil {
			return emptyWatch(r, answer), nil
		}
		if !s.isWorking(waiting) {
			return final(answer, err)
		}
		if !mayRepeat || !w.isRead && !isUnsent(err) {
			break
		}
		again, ok := rewind(r)
		if !ok {
			break
		}
		if err == nil {
			_ = answer.Body.Close()
		}
		answer, err = t.send(again, s)
	}
	return answer, err
}

// mayBeOutage reports whether other requests may get this result too. A 401 and a 429 must reach client-go, which then reads new
// credentials or slows down.
func (t *transport) mayBeOutage(r *http.Request, s sender, answer *http.Response, err error) bool {
	if err != nil {
		return r.Context().Err() == nil
	}
	if o := outcomeOfStatus(answer.StatusCode); o != denied {
		return o == failed
	}
	v := t.monitor.view()
	mayLackRoles := v.isAway || s != leader && v.isStarting(time.Now())
	return r.Method != http.MethodGet || answer.StatusCode == http.StatusForbidden && mayLackRoles
}

// errBroken replaces the error of a broken connection. It cannot quote that error, because client-go looks at the text.
var errBroken = errors.New("the API server, or a proxy in front of it, breaks the connection")

// final returns a failure in a form that client-go does not repeat. It would otherwise send the request ten more times.
func final(answer *http.Response, err error) (*http.Response, error) {
	switch {
	case err == nil:
		answer.Header.Del("Retry-After")
	case utilnet.IsConnectionReset(err) || utilnet.IsProbableEOF(err) || utilnet.IsHTTP2ConnectionLost(err):
		err = errBroken
	}
	return answer, err
}

// emptyWatch replaces a failure by a watch that ends without an event. To the informer, that looks like the server's usual timeout. So it
// can stop, or open its next watch without a back-off. failure is nil if there was no answer.
func emptyWatch(r *http.Request, failure *http.Response) *http.Response {
	if failure != nil {
		_ = failure.Body.Close()
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return &http.Response{Status: "200 OK", StatusCode: http.StatusOK, Header: header, Body: http.NoBody, Request: r}
}

// isUnsent reports whether a request has failed before it had a connection.
func isUnsent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// rewind returns a copy of r that can be sent again, and false if its body cannot be read twice.
func rewind(r *http.Request) (*http.Request, bool) {
	again := r.Clone(r.Context())
	if r.GetBody == nil {
		return again, r.Body == nil || r.Body == http.NoBody
	}
	var err error
	again.Body, err = r.GetBody()
	return again, err == nil
}

// maxBuffered is more than the text of an error needs.
const maxBuffered = 64 << 10

// buffer reads the body of an error now, because its connection or its context may end during the wait.
func buffer(answer *http.Response) {
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxBuffered))
	body := io.Reader(bytes.NewReader(text))
	if err != nil || len(text) == maxBuffered {
		body = io.MultiReader(body, answer.Body)
	}
	answer.Body = struct {
		io.Reader
		io.Closer
	}{body, answer.Body}
}
