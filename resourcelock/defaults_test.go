package resourcelock_test

import (
	"context"
	"slices"
	"testing"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/redlock"
)

// drainingServer is a Runnable without election. A manager that shuts down waits for it before it stops the leader's work.
type drainingServer struct{}

func (drainingServer) NeedLeaderElection() bool { return false }

func (drainingServer) Start(ctx context.Context) error {
	<-ctx.Done()
	time.Sleep(25 * time.Second)
	return nil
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
