package kubeapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// Wrap returns a function for rest.Config.Wrap. While Run runs, its transport makes an outage of this host look like a slow answer, so
// that the back-offs of informers and work queues stay short.
//
// The transport sends every request at once. Only one that has failed waits, so a wrong verdict delays nothing that would succeed.
func (m *Monitor) Wrap(host string) func(http.RoundTripper) http.RoundTripper {
	return func(next http.RoundTripper) http.RoundTripper { return &transport{monitor: m, host: host, next: next} }
}

type transport struct {
	monitor *Monitor
	host    string
	next    http.RoundTripper
}

// WrappedRoundTripper lets client-go find the TLS settings and the idle connections.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.next }

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != t.host {
		return t.next.RoundTrip(r)
	}
	switch senderOf(r) {
	case informer:
		t.monitor.RecordWatch()
		return t.send(r.Context(), r, func() bool { return true })
	case leader:
		waiting, cancel := context.WithTimeout(r.Context(), t.monitor.cfg.Durations().LeaseDuration)
		defer cancel()
		return t.send(waiting, r, candidate.From(r.Context()).Leading)
	default:
		return t.next.RoundTrip(r)
	}
}

// sender says for how long a failed request may wait.
type sender uint8

const (
	other    sender = iota // The request does not wait.
	leader                 // The request waits for a LeaseDuration at most, so that its worker can go on with other work.
	informer               // The request waits until the outage is over.
)

// informerPageSize is the limit of an informer's list that names no resource version.
const informerPageSize = "500"

func senderOf(r *http.Request) sender {
	ctx, query := r.Context(), r.URL.Query()
	isOfHandler := ctx.Value(http.ServerContextKey) != nil // The caller of a webhook or a probe needs an answer now.
	switch {
	case isOfHandler || ctx.Value(ownRequest{}) != nil || r.Header.Get("Upgrade") != "":
		return other
	case query.Get("watch") == "true" && query.Has("allowWatchBookmarks"):
		return informer
	case candidate.From(ctx).Lease != nil:
		return leader
	case kindOf(r) == Read && (query.Has("resourceVersion") || query.Get("limit") == informerPageSize):
		return informer
	default:
		return other
	}
}

func kindOf(r *http.Request) Kind {
	if r.Method == http.MethodGet {
		return Read
	}
	return Write
}

// send returns the result of the last attempt. A write that may have arrived is not repeated, but its error still waits for the end of
// the outage: the caller's next attempt then succeeds.
func (t *transport) send(waiting context.Context, r *http.Request, mayRepeat func() bool) (*http.Response, error) {
	kind := kindOf(r)
	for {
		answer, err := t.next.RoundTrip(r)
		if waiting.Err() != nil || err == nil && !mayBeOutage(kind, answer.StatusCode) {
			return answer, err
		}
		if err == nil {
			buffer(answer)
		}
		if !t.monitor.awaitRecovery(waiting, kind) || kind == Write && !isUnsent(err) {
			return answer, err
		}
		again, ok := rewind(r)
		if !ok || !mayRepeat() {
			return answer, err
		}
		if err == nil {
			_ = answer.Body.Close()
		}
		r = again
	}
}

// mayBeOutage reports whether other requests may get this status too. A 401 and a 429 must reach client-go, which then reads new
// credentials or slows down.
func mayBeOutage(kind Kind, status int) bool {
	o := outcomeOfStatus(status)
	return o == failed || kind == Write && o == denied && status != http.StatusTooManyRequests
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
