package resourcelock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// holder holds the lease of ns/name until ctx ends, and then releases it.
type holder func(ctx context.Context, t *testing.T, m *redlock.Manager)

func holdWithLead(ctx context.Context, t *testing.T, m *redlock.Manager) {
	must.Succeed(t, election.Lead(ctx, election.Config{Manager: m, Namespace: "ns", Name: "name"}, func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	}))
}

func holdWithClientGo(ctx context.Context, t *testing.T, m *redlock.Manager) {
	lock, err := resourcelock.New(resourcelock.Config{Manager: m, Namespace: "ns", Name: "name"})
	must.Succeed(t, err)
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
	})
}

func holdWithPlainLock(ctx context.Context, t *testing.T, m *redlock.Manager) {
	lock := m.NewLock("{ns/name}:lease", redlock.WithExpiry(leaseDuration))
	must.Succeed(t, lock.TryLock(ctx))
	<-ctx.Done()
	_ = lock.Unlock(ctx)
}

func TestShutdownWaitsOnlyForAShortStallOfRedis(t *testing.T) {
	const stallTime = 2 * time.Second
	// By default, go-redis dials five times. A release that first meets a closed connection may
	// have been executed, so it is sent once more, and the client dials for twice as long.
	const dialTime = 400 * time.Millisecond
	stall := func(l *bubble.Link) {
		l.Hold(bubble.ToServer)
		time.AfterFunc(stallTime, func() { l.Release(bubble.ToServer) })
	}
	for name, c := range map[string]struct {
		hold       holder
		fault      func(*bubble.Link)
		exitWithin time.Duration
		isReleased bool
	}{
		"Lead, a stall":         {holdWithLead, stall, stallTime, true},
		"client-go, a stall":    {holdWithClientGo, stall, stallTime, true},
		"a plain lock, a stall": {holdWithPlainLock, stall, 500 * time.Millisecond, false},
		"Lead, refused":         {holdWithLead, (*bubble.Link).Cut, 2 * dialTime, false},
		"client-go, refused":    {holdWithClientGo, (*bubble.Link).Cut, dialTime, false},
		"Lead, silence":         {holdWithLead, (*bubble.Link).Silence, 2500 * time.Millisecond, false},
		"client-go, silence":    {holdWithClientGo, (*bubble.Link).Silence, 3 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			redisnodes.InBoth(t, func(t *testing.T, s servers) {
				m, links := s.Remote(t)
				ctx, cancel := context.WithCancel(t.Context())
				stopAt := time.Now().Add(5 * time.Second)
				time.AfterFunc(time.Until(stopAt), func() {
					links.Each(c.fault)
					cancel()
				})
				c.hold(ctx, t, m)
				synctest.Wait()
				if took := time.Since(stopAt); took > c.exitWithin+10*time.Millisecond || s.HasLease() == c.isReleased {
					t.Errorf("the program can exit after %v, and the lease is released: %v; want %v and %v",
						took, !s.HasLease(), c.exitWithin, c.isReleased)
				}
			})
		})
	}
}

// The clients of connect dial once.
func TestRefusedConnectionsDoNotDelayShutdownIfTheClientDialsOnce(t *testing.T) {
	for name, hold := range map[string]holder{"Lead": holdWithLead, "client-go": holdWithClientGo, "a plain lock": holdWithPlainLock} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				link := bubble.NewLink(server)
				m, err := redlock.NewSingle(link.Client(t, func(o *redis.Options) { o.DialerRetries = 1 }))
				must.Succeed(t, err)
				defer m.Close()

				ctx, cancel := context.WithCancel(t.Context())
				stopAt := time.Now().Add(5 * time.Second)
				time.AfterFunc(time.Until(stopAt), func() {
					link.Cut()
					cancel()
				})
				hold(ctx, t, m)
				if took := time.Since(stopAt); took > 10*time.Millisecond || !server.Exists("{ns/name}:lease") {
					t.Errorf("the program can exit after %v and leaves %q; want at once, and the lease", took, server.Keys())
				}
			})
		})
	}
}
