package kubeapi

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/termkey"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// These tests run in virtual time. test/baddays has the same faults with a real API server.

// A fault returns the status of a request, or one of these failures.
type fault func(*http.Request) int

const (
	refused = iota
	reset
	newCA
	hangs
)

func always(status int) fault { return func(*http.Request) int { return status } }

func only(status int, matches func(*http.Request) bool) fault {
	return func(r *http.Request) int {
		if matches(r) {
			return status
		}
		return http.StatusOK
	}
}

// process is a leader with its API server.
type process struct {
	*Monitor
	election *Election
	cluster  *rest.Config
	client   *http.Client
	running  context.Context // It ends with the test.
	work     context.Context
	lease    heldLease
	ended    chan error // It gets the result of Run.

	mu       sync.Mutex
	fault    fault
	latency  time.Duration
	requests map[string]int // The key is the method and the path.
	log      []string
}

type heldLease struct{ isLost atomic.Bool }

func (l *heldLease) IsWorking() bool { return !l.isLost.Load() }

// durations are those of an election with a Lease.
type durations struct{ lease, retry time.Duration }

var (
	defaults   = durations{15 * time.Second, 2 * time.Second}
	openShift  = durations{137 * time.Second, 26 * time.Second}
	noElection = durations{}

	allSetups = map[string]durations{"default durations": defaults, "long durations": openShift, "no Lease": noElection}
)

func inProcess(t *testing.T, d durations, test func(*testing.T, *process)) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{fault: always(http.StatusOK), requests: make(map[string]int), ended: make(chan error, 1)}
		p.cluster = &rest.Config{Host: "https://api", Transport: p}
		p.Monitor = p.install(t)
		p.running = t.Context()
		p.work = context.WithValue(p.running, termkey.Key{}, &p.lease)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		if d != noElection {
			p.election = NewElection(ElectionConfig{
				LeaseDuration: func() time.Duration { return d.lease }, ReadLease: p.askForLease(http.MethodGet),
				HasCache: p.HasWatched, Log: p.Monitor.log,
			})
			renewal := time.NewTimer(0)
			running.Go(func() { p.ended <- p.election.Run(ctx, p.lease.IsWorking) })
			running.Go(func() { _ = p.election.Lead(ctx, func() { renewal.Reset(0) }) })
			running.Go(func() { p.renewOn(ctx, renewal, d.retry) })
		}
		p.request(ctx, "GET https://api/api/v1/nodes")
		time.Sleep(time.Second / 3)
		test(t, p)
	})
}

// install gives the process's client one more Monitor.
func (p *process) install(t *testing.T) *Monitor {
	m := Install(p.cluster, true, funcr.New(func(_, line string) { p.locked(func() { p.log = append(p.log, line) }) }, funcr.Options{}).Info)
	var err error
	p.client, err = rest.HTTPClientFor(p.cluster)
	must.Succeed(t, err)
	return m
}

// openWatch opens a watch that lasts until the end of the test.
func (p *process) openWatch(t *testing.T) {
	answer, err := p.client.Get(strings.TrimPrefix(watch, "GET "))
	must.Succeed(t, err)
	t.Cleanup(func() { _ = answer.Body.Close() })
}

func (p *process) renewOn(ctx context.Context, renewal *time.Timer, period time.Duration) {
	for ctx.Err() == nil {
		select {
		case <-renewal.C:
			renewal.Reset(period)
			_ = p.election.Do(ctx, Write, p.askForLease(http.MethodPut))
		case <-ctx.Done():
		}
	}
}

func (p *process) askForLease(method string) func(context.Context) error {
	return func(ctx context.Context) error {
		if status, _ := p.request(ctx, method+" https://api/lease"); status != refused {
			return &apierrors.StatusError{ErrStatus: metav1.Status{Code: int32(status)}}
		}
		return syscall.ECONNREFUSED
	}
}

// request takes a method and a URL. An answer that does not echo the body counts as refused.
func (p *process) request(ctx context.Context, line string) (status int, took time.Duration) {
	method, address, _ := strings.Cut(line, " ")
	r, _ := http.NewRequestWithContext(ctx, method, address, strings.NewReader(line))
	begin := time.Now()
	if answer, err := p.client.Do(r); err == nil {
		defer answer.Body.Close()
		if echo, _ := io.ReadAll(answer.Body); string(echo) == line {
			status = answer.StatusCode
		}
	}
	return status, time.Since(begin)
}

func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
	}
	p.mu.Lock()
	p.requests[r.Method+" "+r.URL.Path]++
	status, latency := p.fault(r), p.latency
	p.mu.Unlock()
	if status == hangs {
		latency = time.Hour
	}
	switch {
	case latency > 0 && !backoff.Sleep(r.Context(), latency):
		return nil, r.Context().Err()
	case status == refused:
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	case status == reset:
		return nil, &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	case status == newCA:
		return nil, &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}
	}
	header := http.Header{"Retry-After": {"1"}}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(string(body)))}, nil
}

// suffer begins a fault that ends after d.
func (p *process) suffer(f fault, d time.Duration) {
	p.locked(func() { p.fault = f })
	time.AfterFunc(d, func() { p.locked(func() { p.fault = always(http.StatusOK) }) })
}

func (p *process) count(request string) (n int) {
	p.locked(func() { n = p.requests[request] })
	return n
}

func (p *process) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}
