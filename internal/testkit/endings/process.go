package endings

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/redlock"
)

// The election has this name in both stores.
const Namespace, Name = "ns", "name"

const apiLatency = 2 * time.Millisecond

// Process is a replica, with its own links to Redis and to the API server.
type Process struct {
	Cell
	T        *testing.T
	Identity string
	Signal   context.Context // It ends at SIGTERM.
	Redis    *redlock.Manager
	Cluster  *rest.Config

	terminate context.CancelFunc
	toRedis   *bubble.Link
	api       *leaseserver.Client

	isUnhealthy, apiHangs, apiRefuses atomic.Bool

	couldExit, stopped, exited *moment

	// began gets the identity when this process begins to lead.
	began chan<- string
}

// moment is the time of something that happens once. Read at only after done is closed.
type moment struct {
	at   time.Time
	done chan struct{}
	mark func()
}

func newMoment() *moment {
	m := &moment{done: make(chan struct{})}
	m.mark = sync.OnceFunc(func() {
		m.at = time.Now()
		close(m.done)
	})
	return m
}

// since waits for the moment, and returns its time since begin, or never if that is more than limit.
func (m *moment) since(begin time.Time, limit time.Duration) time.Duration {
	select {
	case <-m.done:
		return m.at.Sub(begin)
	case <-time.After(max(limit-time.Since(begin), 1)):
		return never
	}
}

// suffer begins the lasting faults of the event.
func (p *Process) suffer() {
	p.isUnhealthy.Store(p.event == unhealthy || p.event == unhealthyAndHangs)
	p.apiHangs.Store(p.event == apiHangs || p.event == bothHang || p.event == unhealthyAndHangs)
	p.apiRefuses.Store(p.event == apiRefuses)
	if p.event == redisHangs || p.event == bothHang {
		p.toRedis.Silence()
	}
}

// exit ends the work, and keeps the goroutines of the process from reaching any store.
func (p *Process) exit() {
	p.apiRefuses.Store(true)
	p.toRedis.Cut()
	p.stopped.mark()
	p.terminate()
	p.exited.mark()
}

// HealthCheck is the health check of the program.
func (p *Process) HealthCheck(context.Context) error {
	if p.isUnhealthy.Load() {
		return errors.New("unhealthy")
	}
	return nil
}

// Leases returns a client that uses p.Cluster.
func (p *Process) Leases() coordinationv1.LeasesGetter {
	return coordinationv1.NewForConfigOrDie(p.Cluster)
}

// RoundTrip is the link to the API server.
func (p *Process) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.apiRefuses.Load() {
		return nil, errors.New("connection refused")
	}
	if p.apiHangs.Load() {
		select {
		case <-r.Context().Done():
			return nil, r.Context().Err()
		case <-p.T.Context().Done():
			return nil, errors.New("connection reset")
		}
	}
	if !backoff.Sleep(r.Context(), apiLatency) {
		return nil, r.Context().Err()
	}
	return p.api.RoundTrip(r)
}
