package redlock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// isReleaseRequested reports whether the holder has received a request to release its lease.
func isReleaseRequested(l *redlock.Lock) bool {
	select {
	case <-l.ReleaseRequested():
		return true
	default:
		return false
	}
}

func TestHolderLearnsOfARequestFromItsNextRenewal(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		a, b := w.instance(t, redlock.Config{Expiry: 10 * time.Second}), w.instance(t, redlock.Config{})
		l := a.NewLock("k", redlock.WithMetadata("m"), redlock.WithAutoRenew(2*time.Second))
		asked := l.ReleaseRequested() // of the first lease
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		must.Succeed(t, b.RequestRelease(t.Context(), "k"))
		must.Succeed(t, b.RequestRelease(t.Context(), "k")) // does no harm
		synctest.Wait()
		for i, s := range w {
			if s.TTL("k") != 10*time.Second {
				t.Errorf("server %d: the TTL is %v", i, s.TTL("k"))
			}
		}
		if isReleaseRequested(l) {
			t.Error("the holder knows of the request before it asked")
		}
		begin := time.Now()
		<-asked
		if d := time.Since(begin); d > 2*time.Second {
			t.Errorf("known after %v", d)
		}
		if !l.Held() || isLost(l) || !isReleaseRequested(l) {
			t.Error("a request has changed the lease")
		}
		wantHolder(t, b.Manager, "k", "m")
		time.Sleep(time.Minute) // the mark does not keep it from being renewed
		if !l.Held() {
			t.Error("the lease is lost")
		}
		mustRelease(t, l)
		w.wantFree(t, "k")
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(5 * time.Second)
		if isReleaseRequested(l) {
			t.Error("the next lease is asked for as well")
		}
	})
}

func TestRequestReachesAFencedLeaseOnRealServers(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		l := s.manager(t, redlock.Config{Expiry: 20 * time.Second}).NewLock(redistest.Key(t), redlock.WithQuorumFencing(redistest.Key(t)))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, s.manager(t, redlock.Config{}).RequestRelease(t.Context(), l.Key()))
		if isReleaseRequested(l) {
			t.Error("the holder knows of the request before it asked")
		}
		must.Succeed(t, l.Extend(t.Context(), 20*time.Second))
		wait.For(t, "the holder knows of the request", func() bool { return isReleaseRequested(l) })
		mustRelease(t, l)
		s.wantFree(t, l.Key())
	})
}

func TestRequestNeedsALeaseWithMetadata(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1})
		wantIs(t, p.RequestRelease(t.Context(), "k"), redlock.ErrNotHeld)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		before, _ := w[0].Get("k")
		wantIs(t, p.RequestRelease(t.Context(), "k"), redlock.ErrBareLease)
		if after, _ := w[0].Get("k"); after != before {
			t.Error("the bare lock was changed")
		}
		must.Succeed(t, l.SetMetadata(t.Context(), "m"))
		must.Succeed(t, p.RequestRelease(t.Context(), "k"))
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		if !isReleaseRequested(l) {
			t.Error("the holder does not know of the request")
		}
		if err := p.RequestRelease(t.Context(), ""); err == nil {
			t.Error("a lease without a name is accepted")
		}
	})
}

// The request is stored on two nodes, and the holder renews on two. One node has both.
func TestRequestNeedsAMajority(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		a, b := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		l := a.NewLock("k", redlock.WithMetadata("m"))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		b.links[0].Cut()
		must.Succeed(t, b.RequestRelease(t.Context(), "k"))
		a.links[1].Cut()
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		if !isReleaseRequested(l) {
			t.Error("the holder does not know of the request")
		}
		b.links[1].Cut()
		wantIs(t, b.RequestRelease(t.Context(), "k"), redlock.ErrInconclusive)
	})
}

func TestSetMetadataKeepsARequest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithMetadata("first"))
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		must.Succeed(t, p.RequestRelease(t.Context(), "k"))
		synctest.Wait()
		must.Succeed(t, l.SetMetadata(t.Context(), "second"))
		wantHolder(t, p.Manager, "k", "second")
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		if !isReleaseRequested(l) {
			t.Error("the holder does not know of the request")
		}
	})
}

// The lease gets another holder while the request is in flight.
func TestRequestIsForOneLease(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithMetadata("m"))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, p.RequestRelease(t.Context(), "k")) // the server learns the script
		late := holdCommand(w[0], func(args []string) bool { return len(args) == 5 })
		wantIs(t, p.RequestRelease(t.Context(), "k"), redlock.ErrInconclusive)
		mustRelease(t, l)
		must.Succeed(t, l.TryLock(t.Context()))
		if v := late.arrive(t, p, 0); v != int64(0) {
			t.Errorf("the node answers %v", v)
		}
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		if isReleaseRequested(l) {
			t.Error("the next holder was asked")
		}
	})
}
