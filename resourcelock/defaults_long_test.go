//go:build long || !race

package resourcelock_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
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
