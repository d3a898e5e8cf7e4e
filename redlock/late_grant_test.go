package redlock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// A node that grants after the others have agreed on the token stores the token too.
func TestLateGrantGetsTheToken(t *testing.T) {
	for _, delay := range []time.Duration{20 * time.Millisecond, 90 * time.Millisecond, 160 * time.Millisecond} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			w.raiseCounter(t, "f")
			p := w.instance(t, redlock.Config{Expiry: 2 * time.Second})
			p.links[2].Delay(bubble.Both, delay)
			l := p.NewLock("k", redlock.WithQuorumFencing("f"), redlock.WithAutoRenew(300*time.Millisecond))
			must.Succeed(t, l.TryLock(t.Context()))
			time.Sleep(3 * time.Second)
			for i, s := range w {
				if got, _ := s.Get("f"); got != "2" {
					t.Errorf("delayed by %v: server %d has the counter %q", delay, i, got)
				}
			}
			mustRelease(t, l)
		})
	}
}

// A renewal overtakes the SET of the acquisition on its way to one node, so the node answers that it does not have the lease. If
// the lease were restored there, its key would remain after the release: the SET arrives after it.
func TestNodeThatGotTheLeaseLateIsNotGivenItAgain(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		p.warmUp(t)
		late := p.links[2]
		late.Delay(bubble.ToServer, 100*time.Millisecond)
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait()
		late.Delay(bubble.ToServer, 0)
		for _, link := range p.links[:2] {
			link.Delay(bubble.ToClient, 200*time.Millisecond)
		}
		renewed := make(chan error, 1)
		async(t, func() { renewed <- l.Extend(t.Context(), 30*time.Second) })
		time.Sleep(150 * time.Millisecond)
		if w.holding("k") != 3 {
			t.Fatal("the SET has not arrived: this test proves nothing")
		}
		late.Delay(bubble.ToServer, 100*time.Millisecond)
		must.Succeed(t, <-renewed)
		synctest.Wait()
		p.each(func(link *bubble.Link) { link.Delay(bubble.Both, 0) })
		mustRelease(t, l)
		time.Sleep(5 * time.Second)
		w.wantFree(t, "k")
	})
}

// A read over a broken connection is sent again.
func TestReadOverABrokenConnection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		l := p.NewLock("k", redlock.WithFencingToken("f"))
		if len(w) > 1 {
			l = p.NewLock("k", redlock.WithQuorumFencing("f"))
		}
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		for range 3 {
			p.each((*bubble.Link).Break)
			if ttl, err := p.TTL(t.Context(), "k"); err != nil || ttl == 0 {
				t.Error(ttl, err)
			}
			p.each((*bubble.Link).Break)
			if _, held, err := p.Holder(t.Context(), "k"); err != nil || !held {
				t.Error(held, err)
			}
			p.each((*bubble.Link).Break)
			if last, err := p.LastToken(t.Context(), "f"); err != nil || last != 1 {
				t.Error(last, err)
			}
		}
	})
}
