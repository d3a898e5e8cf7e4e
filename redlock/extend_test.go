package redlock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// The reply to a short renewal takes three seconds. A second one is answered long before.
func TestLateShortRenewalDoesNotEndTheLeaseEarly(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := &instance{}
		var nodes []redlock.Node
		for _, s := range w {
			link := bubble.NewLink(s)
			p.links = append(p.links, link)
			nodes = append(nodes, link.Client(t, func(o *redis.Options) { o.ReadTimeout = 100 * time.Millisecond }))
		}
		m := manager(t, nodes, redlock.Config{Expiry: 30 * time.Second, OperationTimeout: 2 * time.Second})
		l := m.NewLock("k", redlock.WithRenewDeadline(20*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))

		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 3*time.Second) })
		extended := make(chan error)
		go func() { extended <- l.Extend(t.Context(), time.Second) }()
		time.Sleep(50 * time.Millisecond)
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 0) })
		must.Succeed(t, <-extended)
		err := l.Extend(t.Context(), time.Hour)
		if err != nil && !errors.Is(err, redlock.ErrInconclusive) {
			t.Fatal(err)
		}
		if until := time.Until(l.ValidUntil()); err == nil && until < 59*time.Minute {
			t.Errorf("the error is nil, and the lease is valid for %v", until)
		}
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if l.Held() && w.holding("k") <= len(w)/2 {
				t.Fatal("it is held without a key")
			}
		}
		for i, s := range w {
			if valid, ttl := time.Until(l.ValidUntil()), s.TTL("k"); l.Held() && valid > ttl {
				t.Errorf("valid for %v, and the key of server %d for %v", valid, i, ttl)
			}
		}
	})
}

func TestLongRenewalAfterAShortOneExtendsTheLease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.links[2].Delay(bubble.ToClient, 5*time.Millisecond)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		for range 30 {
			must.Succeed(t, l.Extend(t.Context(), 2*time.Second))
			must.Succeed(t, l.Extend(t.Context(), time.Hour))
			if left := time.Until(l.ValidUntil()); left < 59*time.Minute {
				t.Fatalf("valid for %v", left)
			}
		}
	})
}

// One node has not received the SET of the acquisition.
func TestNodeThatWasSilentAtTheAcquisitionGetsTheLease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const ttl = 9 * time.Second
		p := w.instance(t, redlock.Config{Expiry: ttl}, func(c *redis.Client) redlock.Node { return c })
		p.links[2].Silence()
		l := p.NewLock("k", redlock.WithAutoRenew(ttl/3))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(500 * time.Millisecond)
		p.links[2].Mend()
		time.Sleep(2 * ttl)
		if !w[2].Exists("k") {
			t.Error("after two TTLs the lease is not there")
		}
		p.links[0].Silence()
		time.Sleep(3 * ttl)
		if !l.Held() {
			t.Error("the lease is lost with another node")
		}
		p.links[0].Mend()
		mustRelease(t, l)
		time.Sleep(ttl)
		w.wantFree(t, "k")
	})
}

func TestNothingIsHeldAfterClose(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, p.Close())
		if !l.Held() {
			t.Error("Close ended the lease")
		}
		wantIs(t, l.Unlock(t.Context()), redlock.ErrClosed)
		if l.Held() {
			t.Error("it is held after Unlock")
		}
	})
}

// The work was done under a valid lease. That Redis does not answer the release changes nothing.
func TestDoReportsNoLossIfOnlyTheReleaseFails(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		must.Succeed(t, p.Do(t.Context(), "k", func(context.Context) error {
			p.each((*bubble.Link).Silence)
			return nil
		}))
		p.each((*bubble.Link).Mend)
		time.Sleep(time.Minute)
		w.wantFree(t, "k")
	})
}

func TestDoReportsALossAfterClose(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 3 * time.Second})
		err := p.Do(t.Context(), "k", func(ctx context.Context) error {
			must.Succeed(t, p.Close())
			<-ctx.Done()
			wantIs(t, context.Cause(ctx), redlock.ErrLockLost)
			return nil
		})
		wantIs(t, err, redlock.ErrLockLost)
	})
}

// The short renewal ends the validity early, and the next automatic renewal would come too late.
func TestInconclusiveExtendIsFollowedByAnAutomaticRenewal(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithAutoRenew(10*time.Second), redlock.WithRenewDeadline(20*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		p.each((*bubble.Link).Silence)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		wantIs(t, l.Extend(ctx, 2*time.Second), redlock.ErrInconclusive)
		p.each((*bubble.Link).Mend)
		time.Sleep(10 * time.Second)
		if !l.Held() {
			t.Error("the lease was lost on healthy nodes")
		}
	})
}

// A short Extend whose reply was lost may still shorten the lease, so longer renewals are not certain of their TTL. That must
// neither keep Extend waiting nor make renewals follow each other without a pause.
func TestExtendReturnsWhileAShorterOneMayStillArrive(t *testing.T) {
	for _, c := range []struct {
		name    string
		options []redlock.LockOption
		ttl     time.Duration
		want    error
	}{
		{"with automatic renewal", []redlock.LockOption{redlock.WithAutoRenew(time.Minute)}, 30 * time.Second, nil},
		{"longer", nil, 10 * time.Minute, redlock.ErrInconclusive},
	} {
		t.Run(c.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{Expiry: 10 * time.Minute})
				l := p.NewLock("k", append(c.options, redlock.WithRenewDeadline(5*time.Minute))...)
				must.Succeed(t, l.TryLock(t.Context()))
				p.each(func(l *bubble.Link) { l.Drop(bubble.ToClient) })
				time.AfterFunc(time.Second, func() { p.each((*bubble.Link).Mend) })
				must.Succeed(t, l.Extend(t.Context(), 30*time.Second))

				sent := w.commands()
				time.Sleep(15 * time.Second)
				if n := (w.commands() - sent) / len(w); n > 20 {
					t.Errorf("%d commands to each server within 15s", n)
				}
				begin := time.Now()
				err := l.Extend(t.Context(), c.ttl)
				if d := time.Since(begin); d > 2*time.Second || !errors.Is(err, c.want) {
					t.Errorf("Extend returned %v after %v, want %v at once", err, d, c.want)
				}
				if !l.Held() {
					t.Error("the lease is lost")
				}
			})
		})
	}
}

// A short renewal may still arrive at one node. The lease is valid for longer on the others, so it is not lost when one of these is
// silent.
func TestUncertainRenewalDoesNotShortenTheValidity(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithAutoRenew(10*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second) // until every node has the lease
		p.links[0].Drop(bubble.ToClient)
		must.Succeed(t, l.Extend(t.Context(), 400*time.Millisecond))
		p.links[0].Mend()
		time.Sleep(5 * time.Second)
		p.links[2].Silence()
		time.Sleep(10 * time.Second)
		p.links[0].Silence()
		time.Sleep(5 * time.Second)
		if !l.Held() {
			t.Errorf("lost: %v", l.Err())
		}
	})
}

// The same, but one of the others has lost the lease. Until it is there again, the short renewal could leave only one node with it.
func TestUncertainRenewalAndAnEmptyNodeShortenTheValidity(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const ttl = 400 * time.Millisecond
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithAutoRenew(10*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second) // until every node has the lease
		p.links[0].Drop(bubble.ToClient)
		must.Succeed(t, l.Extend(t.Context(), ttl))
		p.links[0].Mend()
		time.Sleep(5 * time.Second)
		w[1].Del("k")
		least := redlock.MaxTTL
		for range 10_000 {
			time.Sleep(time.Millisecond)
			least = min(least, time.Until(l.ValidUntil()))
		}
		if least > ttl || !l.Held() || !w[1].Exists("k") {
			t.Errorf("it was valid for %v at least; lost: %v, healed: %v", least, !l.Held(), w[1].Exists("k"))
		}
	})
}

func TestShortenedRenewalIntervalIsKept(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: time.Hour})
		l := p.NewLock("k", redlock.WithAutoRenew(20*time.Minute), redlock.WithRenewDeadline(50*time.Minute))
		must.Succeed(t, l.TryLock(t.Context()))
		p.each(func(l *bubble.Link) { l.Drop(bubble.ToClient) })
		time.AfterFunc(time.Second, func() { p.each((*bubble.Link).Mend) })
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		time.Sleep(time.Second)
		sent := w.commands()
		time.Sleep(time.Minute)
		if n := w.commands() - sent; n < 3 || n > 20 {
			t.Errorf("%d commands within a minute, want those of a renewal every 20s", n)
		}
	})
}
