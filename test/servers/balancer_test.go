//go:build servers

package servers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/testr"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// startOrLease runs a candidate with the default durations. The channel is closed when it leads.
func startOrLease(t *testing.T, api *leaseserver.Server, address, name string) (leads <-chan struct{}, kill func()) {
	log := testr.New(t).WithName(name)
	leases, err := connect.Open(connect.Config{Addresses: []string{address}, Manager: redlock.Config{Logger: log}})
	must.Succeed(t, err)
	var isDead atomic.Bool
	client := &leaseserver.Client{Server: api, Fate: func(leaseserver.Request) (fate leaseserver.Fate) {
		if isDead.Load() {
			fate.Refusal = errors.New("the process is dead")
		}
		return fate
	}}
	lock, err := resourcelock.New(resourcelock.Config{
		Manager: leases.Manager, Namespace: "ns", Name: "name", Identity: name, Logger: log,
		OrLease: &resourcelock.Lease{Client: client}, FastHandover: true,
	})
	must.Succeed(t, err)
	ctx, cancel := context.WithCancel(logr.NewContext(t.Context(), logr.Discard()))
	began := make(chan struct{})
	var elector sync.WaitGroup
	elector.Go(func() {
		leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
			Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) { close(began) }, OnStoppedLeading: func() {}},
		})
	})
	kill = sync.OnceFunc(func() {
		isDead.Store(true)
		_ = leases.Close()
		cancel()
		elector.Wait()
	})
	t.Cleanup(kill)
	return began, kill
}

// Without Redis, the follower would have to wait for the MaxAPIOutage of two minutes.
func TestFollowerTakesOverThroughAServiceThatAlsoLeadsToReplicas(t *testing.T) {
	t.Parallel()
	for first := range 3 {
		t.Run(fmt.Sprint("the first connection leads to server ", first), func(t *testing.T) {
			t.Parallel()
			servers, api := redistest.StartWithReplicas(t, 2), new(leaseserver.Server)
			leads, kill := startOrLease(t, api, servers[0].Addr(), "leader")
			<-leads
			time.Sleep(3 * time.Second) // The leader marks the Lease.

			service := redistest.NewProxy(t, servers[0].Addr())
			service.Retarget(servers[first].Addr(), servers[(first+1)%3].Addr(), servers[(first+2)%3].Addr())
			follows, _ := startOrLease(t, api, service.Addr(), "follower")
			time.Sleep(10 * time.Second)
			kill()
			killedAt := time.Now()
			select {
			case <-follows:
				t.Logf("the follower leads after %v", time.Since(killedAt).Round(time.Second/10))
			case <-time.After(40 * time.Second):
				t.Error("the follower still waits")
			}
		})
	}
}
