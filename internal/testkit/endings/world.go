package endings

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	coordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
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

	began, couldExit, stopped *moment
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

// play lets a leader and a follower run, and causes the event.
func (c Cell) play(t *testing.T) (got outcome) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * c.Lease) }) // The goroutines of a process that has exited still have to end.
		api := new(leaseserver.Server)
		server, _ := bubble.Redis(t)
		memredis.GiveID(server)
		leader := c.start(t, "leader", server, api)
		if leader.began.since(time.Now(), c.Lease) == never {
			t.Fatal("nobody leads")
		}
		time.Sleep(c.Retry / 3)
		follower := c.start(t, "follower", server, api)
		time.Sleep(3 * c.Retry)

		begin, limit := time.Now(), 3*c.Lease
		if c.keepsLeader() {
			limit = c.Lease + 2*c.Retry
		}
		leader.suffer(server)
		got = outcome{leader.couldExit.since(begin, limit), leader.stopped.since(begin, limit), follower.began.since(begin, limit)}
	})
	return got
}

func (c Cell) start(t *testing.T, identity string, server *miniredis.Miniredis, api *leaseserver.Server) *Process {
	p := &Process{
		Cell: c, T: t, Identity: identity, toRedis: bubble.NewLink(server), api: &leaseserver.Client{Server: api},
		began: newMoment(), couldExit: newMoment(), stopped: newMoment(),
	}
	p.Signal, p.terminate = context.WithCancel(t.Context())
	p.Cluster = &rest.Config{Host: "http://api.invalid", Transport: p}
	p.toRedis.Delay(bubble.Both, time.Millisecond)
	var err error
	p.Redis, err = redlock.NewSingle(p.toRedis.Client(t))
	must.Succeed(t, err)
	main := c.entrance.Main
	if c.Store == plainLease {
		main = withPlainLease
	}
	var running sync.WaitGroup
	running.Go(func() {
		defer p.exit()
		main(p)
	})
	t.Cleanup(func() {
		p.exit()
		running.Wait()
		_ = p.Redis.Close()
	})
	return p
}

func (p *Process) suffer(server *miniredis.Miniredis) {
	p.isUnhealthy.Store(p.event == unhealthy || p.event == unhealthyAndHangs)
	p.apiHangs.Store(p.event == apiHangs || p.event == bothHang || p.event == unhealthyAndHangs)
	p.apiRefuses.Store(p.event == apiRefuses)
	switch p.event {
	case sigterm:
		p.terminate()
	case stepDown:
		must.Succeed(p.T, p.Redis.RequestRelease(p.Signal, "{"+Namespace+"/"+Name+"}:lease"))
	case redisHangs, bothHang:
		p.toRedis.Silence()
	case redisForgets:
		server.FlushAll()
	}
}

// exit ends the work, and keeps the goroutines of the process from reaching any store.
func (p *Process) exit() {
	p.apiRefuses.Store(true)
	p.toRedis.Cut()
	p.stopped.mark()
	p.terminate()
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
