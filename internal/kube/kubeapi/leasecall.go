package kubeapi

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// leaseCall is a call of client-go for the Lease. It may take several round trips, because client-go repeats some requests.
type leaseCall struct {
	election *Election
	kind     Kind
	isProbe  bool

	// isRecorded says that the call has passed the transport of its Monitor, which records each round trip.
	isRecorded atomic.Bool
}

type leaseCallKey struct{}

// A short lease does not shorten the timeouts of its requests, because a late renewal still extends
// the mark. An admission webhook that hangs costs a write 10s by default.
const MinReadTimeout, MinWriteTimeout = 10 * time.Second, 15 * time.Second

// Do makes a call for the Lease, with a timeout, and records its results. The call never waits for the end of an outage.
func (e *Election) Do(ctx context.Context, kind Kind, call func(context.Context) error) error {
	timeout := max(e.deadline(), MinReadTimeout)
	if kind == Write {
		timeout = max(e.cfg.LeaseDuration(), MinWriteTimeout)
	}
	return (&leaseCall{election: e, kind: kind}).do(ctx, timeout, call)
}

func (e *Election) probe(ctx context.Context) {
	_ = (&leaseCall{election: e, isProbe: true}).do(ctx, maxPatience, e.cfg.ReadLease) // The result is recorded.
}

func (c *leaseCall) do(ctx context.Context, timeout time.Duration, call func(context.Context) error) error {
	m := c.election.monitor.Load()
	t := m.recordSend(trip{kind: c.kind, isOwn: true})
	ctx, cancel := context.WithTimeout(context.WithValue(m.traceSuspects(ctx, t), leaseCallKey{}, c), timeout)
	defer cancel()
	// A call that has given up has no result, so the silence goes on.
	needsRecord := func() bool { return !c.isRecorded.Load() && ctx.Err() == nil }

	// A client without our transport hides its round trips. If its call goes on after an answer, the server has asked it to slow down.
	err := call(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: func() {
		time.AfterFunc(pace, func() {
			if needsRecord() {
				m.recordResult(t, nil)
				c.election.logThrottling("The API server delays requests for the Lease, probably with 429 Too Many Requests")
			}
		})
	}}))
	if needsRecord() {
		m.recordResult(t, err)
	}
	c.election.monitor.Load().reconnectIfDue() // A follower may have no supervisor.
	return err
}

// roundTrip is called by the outermost transport that the call passes.
func (c *leaseCall) roundTrip(t *transport, r *http.Request) (*http.Response, error) {
	e, m := c.election, t.monitor
	if former := e.monitor.Load(); former != m {
		former.update(func() { e.monitor.Store(m) })
	}
	c.isRecorded.Store(true)
	trip := m.recordSend(trip{kind: c.kind, isOwn: true})
	answer, err := t.next.RoundTrip(r)
	if r.Context().Err() == nil {
		m.recordResult(trip, errorOf(r, answer, err))
	}
	if err == nil && answer.StatusCode == http.StatusTooManyRequests {
		e.logThrottling("The API server answers requests for the Lease with 429 Too Many Requests")
	}
	if c.isProbe {
		return final(answer, err)
	}
	return answer, err
}

// logThrottling names a status that client-go hides: it pauses, tries again, and at last reports only that its time is up. A follower
// may have replaced the leader by then.
func (e *Election) logThrottling(message string) {
	if e.warnings.Claim(message, time.Minute) {
		e.cfg.Log(message, "remedy", "if this lasts, give the Lease a FlowSchema with the priority level leader-election")
	}
}
