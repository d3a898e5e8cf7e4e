package redlock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// ending is the end of an operation.
type ending struct {
	at  time.Time
	err error
}

// async runs acquire in a goroutine. The channel receives its end.
func (*instance) async(t *testing.T, acquire func() error) <-chan ending {
	ended := make(chan ending, 1)
	async(t, func() {
		err := acquire()
		ended <- ending{time.Now(), err}
	})
	return ended
}

// wantEnded fails the test unless the operation returned ErrClosed within a second of begin.
func wantEnded(t *testing.T, begin time.Time, ended <-chan ending) {
	t.Helper()
	end := <-ended
	err := end.err
	wantIs(t, err, redlock.ErrClosed)
	if errors.Is(err, redlock.ErrNotAcquired) {
		t.Errorf("error is %v: the lease was not refused", err)
	}
	if d := end.at.Sub(begin); d > time.Second {
		t.Errorf("ended after %v", d)
	}
}

func TestCloseUndoesAnAcquisitionInFlight(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{OperationTimeout: time.Second})
		must.Succeed(t, p.NewLock("warm").TryLock(t.Context()))
		time.Sleep(100 * time.Millisecond) // every node has a connection
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 100*time.Millisecond) })
		p.links[2].Silence()
		ended := p.async(t, func() error { return p.NewLock("k").TryLock(t.Context()) })
		time.Sleep(50 * time.Millisecond)
		if n := w.holding("k"); n != 2 {
			t.Fatalf("the key is on %d servers", n)
		}
		begin := time.Now()
		_ = p.Close() // it may name the silent node
		wantEnded(t, begin, ended)
		if d := time.Since(begin); d > 2*time.Second+100*time.Millisecond {
			t.Errorf("Close took %v", d)
		}
		if n := w.holding("k"); n != 0 {
			t.Errorf("the key is on %d servers", n)
		}
	})
}

func TestCloseEndsThePausesOfAnAcquisition(t *testing.T) {
	for name, acquire := range map[string]func(l *redlock.Lock, ctx context.Context) error{
		"TryLock": (*redlock.Lock).TryLock,
		"Lock":    (*redlock.Lock).Lock,
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{RetryDelay: time.Minute, Attempts: 10})
				p.links[0].Cut()
				p.links[1].Cut()
				ended := p.async(t, func() error { return acquire(p.NewLock("k"), t.Context()) })
				time.Sleep(10 * time.Second)
				begin := time.Now()
				must.Succeed(t, p.Close())
				wantEnded(t, begin, ended)
			})
		})
	}
}

func TestCloseEndsAllWaiters(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		us, them := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		must.Succeed(t, them.NewLock("k").TryLock(t.Context()))
		var queue []<-chan ending
		for range 10 {
			queue = append(queue, us.async(t, func() error { return us.NewLock("k").Lock(t.Context()) }))
		}
		time.Sleep(time.Second)
		begin := time.Now()
		must.Succeed(t, us.Close())
		for _, ended := range queue {
			wantEnded(t, begin, ended)
		}
	})
}

// The nodes have released the lease, or will, but do not answer before Close ends the wait.
func TestCloseDuringUnlockIsNoLoss(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{OperationTimeout: time.Second})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 100*time.Millisecond) })
		ended := p.async(t, func() error { return l.Unlock(t.Context()) })
		time.Sleep(50 * time.Millisecond)
		must.Succeed(t, p.Close())
		err := (<-ended).err
		wantIs(t, err, redlock.ErrClosed)
		if errors.Is(err, redlock.ErrLockLost) {
			t.Errorf("error is %v, but the lease was not lost", err)
		}
	})
}
