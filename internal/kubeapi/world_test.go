package kubeapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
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

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// These tests run in virtual time. test/baddays has the same faults with a real API server.

// A fault returns the status of a request, or refused.
type fault func(*http.Request) int

const refused = 0

func always(status int) fault { return func(*http.Request) int { return status } }

func only(status int, matches func(*http.Request) bool) fault {
	return func(r *http.Request) int {
		if matches(r) {
			return status
		}
		return http.StatusOK
	}
}

// process is a leader that renews its Lease, with its API server.
type process struct {
	*Monitor
	client  *http.Client
	work    context.Context
	lease   heldLease
	sigterm context.CancelFunc
	ended   chan error // It gets the result of Run.

	mu       sync.Mutex
	fault    fault
	requests map[string]int // The key is the method and the path.
	log      []string
}

type heldLease struct {
	candidate.Lease
	isLost atomic.Bool
}

func (l *heldLease) Held() bool { return !l.isLost.Load() }

func inProcess(t *testing.T, test func(*testing.T, *process)) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{client: new(http.Client), fault: always(http.StatusOK), requests: make(map[string]int), ended: make(chan error, 1)}
		p.Monitor = NewMonitor(Config{
			Durations: func() Durations { return defaults }, HasLease: true, Probe: p.askForLease(http.MethodGet),
			IsReady: Endpoints{Server: &url.URL{Scheme: "https", Host: "api"}, Client: p.client}.IsReady,
			Log:     funcr.New(func(_, line string) { p.locked(func() { p.log = append(p.log, line) }) }, funcr.Options{}).Info,
		})
		p.client.Transport = p.Wrap("api")(p)
		p.work = candidate.With(t.Context(), &candidate.Term{Lease: &p.lease})
		ctx, cancel := context.WithCancel(t.Context())
		p.sigterm = cancel
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		renewal := time.NewTimer(0)
		running.Go(func() { p.ended <- p.Run(ctx, p.lease.Held) })
		running.Go(func() { _ = p.Lead(ctx, func() { renewal.Reset(0) }) })
		running.Go(func() { p.renewOn(ctx, renewal) })
		time.Sleep(time.Second / 3)
		test(t, p)
	})
}

func (p *process) renewOn(ctx context.Context, renewal *time.Timer) {
	for ctx.Err() == nil {
		select {
		case <-renewal.C:
			renewal.Reset(defaults.RetryPeriod)
			_ = p.Do(ctx, Write, p.askForLease(http.MethodPut))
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
	defer p.mu.Unlock()
	p.requests[r.Method+" "+r.URL.Path]++
	if status := p.fault(r); status != refused {
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(string(body)))}, nil
	}
	return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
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
