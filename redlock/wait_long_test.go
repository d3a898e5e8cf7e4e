//go:build long || !race

package redlock_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// All Locks run at once, without waiting for each other.
func TestFiftyTryLocksAtOnce(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const n = contenders
		won := make(chan bool, n)
		var locks []*redlock.Lock
		for range n {
			p := w.instance(t, redlock.Config{Attempts: 10, RetryDelay: 20 * time.Millisecond})
			p.each(func(l *bubble.Link) { l.Delay(bubble.Both, rand.N(3*time.Millisecond)) })
			locks = append(locks, p.NewLock("k"))
		}
		for _, l := range locks {
			async(t, func() { won <- l.TryLock(t.Context()) == nil })
		}
		winners := 0
		for range n {
			if <-won {
				winners++
			}
		}
		if winners != 1 {
			t.Fatalf("%d of %d acquired it", winners, n)
		}
		for _, l := range locks {
			if l.Held() {
				mustRelease(t, l)
			}
		}
		time.Sleep(2 * time.Second)
		w.wantFree(t, "k")
	})
}

func TestLockContinuesWhenTheNodesAreBack(t *testing.T) {
	for name, sever := range severed {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{})
				p.each(sever)
				got := startWaiter(t, p.NewLock("k"))
				time.Sleep(10 * time.Second)
				p.each(restore)
				awaitAcquired(t, got, 2*time.Second)
			})
		})
	}
}
