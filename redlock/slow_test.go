package redlock_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// answerAfter delays every answer to p.
func (p *instance) answerAfter(d time.Duration) {
	p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, d) })
}

func TestSlowAnswersCostNoLease(t *testing.T) {
	for _, delay := range []time.Duration{700 * time.Millisecond, 2 * time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{Expiry: 15 * time.Second})
				l := p.NewLock("k", redlock.WithAutoRenew(2*time.Second), redlock.WithRenewDeadline(10*time.Second))
				must.Succeed(t, l.TryLock(t.Context()))
				time.Sleep(3 * time.Second)
				p.answerAfter(delay)
				for range 120 {
					time.Sleep(500 * time.Millisecond)
					if left := time.Until(l.ValidUntil()); !l.Held() || left >= w[0].TTL("k") {
						t.Fatalf("the lease is valid for %v, and its key lasts %v: %v", left, w[0].TTL("k"), l.Err())
					}
				}
				p.answerAfter(0)
				time.Sleep(2 * delay)
			})
		})
	}
}

// Extend has given up, and a shorter one has followed, when the confirmation of the first arrives.
func TestLateConfirmationDoesNotOutlastAShorterRenewal(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithRenewDeadline(20*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, l.Extend(t.Context(), 30*time.Second)) // the servers know the script
		time.Sleep(time.Second)
		p.answerAfter(time.Second)
		for _, ttl := range []time.Duration{30 * time.Second, 5 * time.Second} {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			wantIs(t, l.Extend(ctx, ttl), redlock.ErrInconclusive)
			cancel()
		}
		time.Sleep(3 * time.Second)
		if left := time.Until(l.ValidUntil()); left >= w[0].TTL("k") {
			t.Errorf("the lease is valid for %v, and its key lasts %v", left, w[0].TTL("k"))
		}
	})
}

func TestLateRefusalEndsTheLease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithAutoRenew(2*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(3 * time.Second)
		p.answerAfter(time.Second)
		w.del("k")
		time.Sleep(2*time.Second + time.Millisecond)
		if got := redlock.ReasonForLoss(l.Err()); l.Held() || got != redlock.LossGone {
			t.Errorf("held: %v, reason: %s", l.Held(), got)
		}
		time.Sleep(3 * time.Second)
	})
}

func TestOnlyLocksWithALockDelayWaitForASlowRedis(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.answerAfter(2 * time.Second)
		l, witness := delayed(p.Manager)
		_, _, err := witness.Holder(t.Context(), time.Second)
		wantIs(t, err, redlock.ErrInconclusive) // nothing has shown yet that the servers live
		time.Sleep(5 * time.Second)

		must.Succeed(t, p.Probe(t.Context(), "k", "counter"))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, l.Store(t.Context(), "value", "v", 0))
		mustRelease(t, l)

		begin := time.Now()
		wantIs(t, p.NewLock("plain", redlock.WithAttempts(1)).TryLock(t.Context()), redlock.ErrNotAcquired)
		if took := time.Since(begin); took > 500*time.Millisecond {
			t.Errorf("a plain TryLock took %v", took)
		}
		p.answerAfter(0)
		time.Sleep(10 * time.Second)
	})
}

// The longer deadline is like that of redlock run, whose watchdog still stops the command after two thirds of the TTL.
func TestAcquisitionLeavesTimeForARenewalThatIsAsSlow(t *testing.T) {
	for deadline, answer := range map[time.Duration]time.Duration{
		3 * time.Second:         1800 * time.Millisecond,
		5900 * time.Millisecond: 2500 * time.Millisecond,
	} {
		t.Run(deadline.String(), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{Expiry: 6 * time.Second})
				l, witness := delayed(p.Manager, redlock.WithRenewDeadline(deadline), redlock.WithAttempts(1))
				must.Succeed(t, l.TryLock(t.Context())) // The servers now know the scripts.
				mustRelease(t, l)
				p.answerAfter(answer)
				_, _, _ = witness.Holder(t.Context(), time.Second) // Its late answer shows that they are slow.
				time.Sleep(3 * answer)
				wantIs(t, l.TryLock(t.Context()), redlock.ErrNotAcquired)
				p.answerAfter(0)
				time.Sleep(10 * time.Second)
			})
		})
	}
}

// The client waits long for each answer, so many leases soon occupy all connections.
func TestManyLeasesLeaveASilentServerForItsSuccessor(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		old, next := bubble.NewLink(w[0]), bubble.NewLink(w[0])
		var moved atomic.Bool
		client := old.Client(t, func(o *redis.Options) {
			o.ReadTimeout, o.ContextTimeoutEnabled = time.Minute, true
			o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
				if moved.Load() {
					return next.Dial(ctx)
				}
				return old.Dial(ctx)
			}
		})
		m := manager(t, []redlock.Node{client}, redlock.Config{Expiry: 15 * time.Second})
		var locks []*redlock.Lock
		for i := range 100 {
			locks = append(locks, m.NewLock(fmt.Sprint(i), redlock.WithAutoRenew(2*time.Second), redlock.WithRenewDeadline(10*time.Second)))
			must.Succeed(t, locks[i].TryLock(t.Context()))
			time.Sleep(20 * time.Millisecond)
		}
		old.Silence()
		time.Sleep(6 * time.Second)
		moved.Store(true)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		for _, l := range locks {
			must.Succeed(t, l.Err())
		}
	})
}
