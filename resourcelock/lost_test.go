package resourcelock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// mendsAtRelease ends an outage when the elector has given up, and reads the lease in order to release it. At any fixed time before
// that, a last renewal might get through.
type mendsAtRelease struct {
	rl.Interface
	network   network
	givesUpAt time.Time
}

func (m mendsAtRelease) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	if ctx.Err() == nil && !time.Now().Before(m.givesUpAt) {
		m.network.Mend()
	}
	return m.Interface.Get(ctx)
}

// client-go releases the lease before it cancels the work, also when it has failed to renew it.
func TestElectorThatGivesUpLeavesTheLeaseToExpire(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m, network := s.Remote(t)
		forwarder := new(opsLock)
		a := newCandidate(t, m, "a", func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) { lec.Lock = forwarder })
		forwarder.Interface = mendsAtRelease{a.lock, network, time.Now().Add(4*retryPeriod + renewDeadline)}
		a.run(t)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b", fast).run(t)
		time.Sleep(3*retryPeriod - time.Second + time.Millisecond) // a has just renewed
		network.Each((*bubble.Link).Cut)
		time.Sleep(retryPeriod + renewDeadline + 2*time.Second)
		if !a.ended() || b.elector.IsLeader() {
			t.Errorf("before the TTL has ended, a has stopped: %v, and b leads: %v", a.ended(), b.elector.IsLeader())
		}
		time.Sleep(leaseDuration - time.Second) // a renewal that was waiting for a connection may have arrived after all
		if !b.elector.IsLeader() {
			t.Error("b does not lead after the TTL")
		}
	})
}

// readsSlowly delays each read that has time left, as a slow Redis does that needs a new connection.
type readsSlowly struct {
	rl.Interface
	delay *time.Duration
}

func (r readsSlowly) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	if ctx.Err() == nil {
		time.Sleep(*r.delay)
	}
	return r.Interface.Get(ctx)
}

func TestElectorThatIsCancelledInARenewalReleasesAfterItsDeadline(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		m, network := s.Remote(t)
		forwarder, delay := new(opsLock), new(time.Duration)
		a := newCandidate(t, m, "a", func(_ *resourcelock.Config, lec *leaderelection.LeaderElectionConfig) { lec.Lock = forwarder })
		forwarder.Interface = readsSlowly{a.lock, delay}
		a.run(t)
		time.Sleep(retryPeriod - time.Millisecond)
		network.Each(func(l *bubble.Link) { l.Hold(bubble.ToClient) })
		time.Sleep(200 * time.Millisecond) // The renewal waits for its answer.
		*delay = renewDeadline - 100*time.Millisecond
		a.stop()
		synctest.Wait()
		network.Mend()
		<-a.done
		if s.HasLease() {
			t.Error("the lease is not released")
		}
	})
}

func TestCancelFuncReleasesALeaseThatIsGone(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		a := newCandidate(t, s.Manager(t), "a")
		ctx, cancel := a.lock.Context(t.Context())
		a.runIn(t, ctx)
		time.Sleep(time.Second)
		b := newCandidate(t, s.Manager(t), "b", fast).run(t)
		s.DeleteLease()
		time.Sleep(3 * retryPeriod)
		if !a.ended() || b.elector.IsLeader() {
			t.Errorf("while its work may run, a has stopped: %v, and b leads: %v", a.ended(), b.elector.IsLeader())
		}
		cancel()
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		if !b.elector.IsLeader() {
			t.Error("b does not lead after the work has returned")
		}
	})
}
