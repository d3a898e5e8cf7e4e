package resourcelock_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// With the default durations client-go gives up before the lease is lost.
func TestContextsEndBeforeTheLeaseHoweverATermEnds(t *testing.T) {
	for name, end := range map[string]func(servers, network, *candidate){
		"the network is silent":   func(_ servers, n network, _ *candidate) { n.Silence() },
		"connections are refused": func(_ servers, n network, _ *candidate) { n.Each((*bubble.Link).Cut) },
		"the lease is deleted":    func(s servers, _ network, _ *candidate) { s.DeleteLease() },
		"the elector stops":       func(_ servers, _ network, c *candidate) { c.stop() },
		"it stops in an outage":   func(_ servers, n network, c *candidate) { n.Silence(); c.stop() },
	} {
		for _, release := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, ReleaseOnCancel %v", name, release), func(t *testing.T) {
				redisnodes.InBoth(t, func(t *testing.T, s servers) {
					m, n := s.Remote(t)
					a := newCandidate(t, m, "a", func(_ *resourcelock.Config, c *leaderelection.LeaderElectionConfig) {
						c.ReleaseOnCancel = release
					})
					base := a.lock.BaseContext()
					ctx, cancel := a.lock.Context(context.Background())
					defer cancel()
					a.runIn(t, ctx)
					time.Sleep(time.Second)
					theLeader(t, a)
					end(s, n, a)
					time.Sleep(m.Validity(leaseDuration) - time.Second)
					synctest.Wait()
					if ctx.Err() == nil || base.Err() == nil || a.stops() != 1 || a.lock.Epoch() != 0 {
						t.Errorf("Context: %v, BaseContext: %v, %d stops, epoch %d", ctx.Err(), base.Err(), a.stops(), a.lock.Epoch())
					}
				})
			})
		}
	}
}

// drainingServer is a Runnable without election. A manager that shuts down waits for it before it stops the leader's work.
type drainingServer struct{}

func (drainingServer) NeedLeaderElection() bool { return false }

func (drainingServer) Start(ctx context.Context) error {
	<-ctx.Done()
	time.Sleep(25 * time.Second)
	return nil
}

func TestManagerThatDrainsDuringAnOutageEndsItsWorkBeforeAnotherLeads(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		d := new(diary)
		m, n := s.Remote(t)
		stop := startReplica(t, m, "a", d, drainingServer{})
		time.Sleep(500 * time.Millisecond)
		startReplica(t, s.Manager(t), "b", d)
		n.Silence()
		time.Sleep(5 * time.Second)
		stop()
		time.Sleep(time.Minute)
		if got, want := d.read(), []string{"a begins under epoch 1", "a ends", "b begins under epoch 2"}; !slices.Equal(got, want) {
			t.Errorf("happened %q, want %q", got, want)
		}
	})
}

func TestWaitingFollowerNoticesThatAKeyWithALongTTLIsDeleted(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Hour} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			for _, server := range s {
				if _ = server.Set("{ns/name}:lease", "set by hand"); ttl > 0 {
					server.SetTTL("{ns/name}:lease", ttl)
				}
			}
			a := newCandidate(t, s.Manager(t), "a", fast).run(t)
			time.Sleep(10 * time.Second)
			s.DeleteLease()
			time.Sleep(leaseDuration)
			theLeader(t, a)
		})
	}
}

func TestManagerEndsItsWorkBeforeANewcomerGetsALeaseThatVanished(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		d := new(diary)
		startReplica(t, s.Manager(t), "a", d)
		time.Sleep(500 * time.Millisecond)
		s.DeleteLease()
		startReplica(t, s.Manager(t), "b", d)
		time.Sleep(retryPeriod)
		if got, want := d.read(), []string{"a begins under epoch 1", "a ends", "b begins under epoch 2"}; !slices.Equal(got, want) {
			t.Errorf("happened %q, want %q", got, want)
		}
	})
}

// startReplica starts a manager as the README shows it.
func startReplica(t *testing.T, m *redlock.Manager, id string, d *diary, more ...manager.Runnable) (stop func()) {
	lock := newLock(t, m, "name", id)
	mgr := newCtrlManager(t, lock, func(o *ctrl.Options) { o.BaseContext = lock.BaseContext })
	for _, r := range append(more, lock, &work{id, d, lock}) {
		if err := mgr.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	stop, _ = start(t, mgr)
	return stop
}
