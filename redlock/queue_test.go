package redlock_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// waiters are the Lock calls of one Manager for one key, in the order of the calls.
type waiters struct {
	p        *instance
	order    chan int // in the order in which they acquire
	cancels  []func() // each gives up
	released []chan struct{}
}

// startWaiters starts n Locks of one Manager for "k", one millisecond apart. Each holds the lease for a millisecond.
func (w world) startWaiters(t *testing.T, n int, opts ...redlock.LockOption) *waiters {
	t.Helper()
	q := &waiters{p: w.instance(t, redlock.Config{}), order: make(chan int, n)}
	for i := range n {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		ended := make(chan struct{})
		q.cancels, q.released = append(q.cancels, cancel), append(q.released, ended)
		async(t, func() {
			defer cancel()
			defer close(ended)
			l := q.p.NewLock("k", opts...)
			if l.Lock(ctx) != nil {
				return
			}
			q.order <- i
			time.Sleep(time.Millisecond)
			if err := l.Unlock(context.Background()); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Millisecond)
	}
	return q
}

// cancel ends the context of one waiter, and waits until its Lock has returned.
func (q *waiters) cancel(i int) {
	q.cancels[i]()
	<-q.released[i]
}

// wantOrder fails the test unless these waiters acquire, in this order, within a second.
func (q *waiters) wantOrder(t *testing.T, want ...int) {
	t.Helper()
	begin := time.Now()
	for _, ended := range q.released {
		<-ended
	}
	if d := time.Since(begin); d > time.Second {
		t.Errorf("it took %v until all had had their turn", d)
	}
	close(q.order)
	var got []int
	for i := range q.order {
		got = append(got, i)
	}
	if !slices.Equal(got, want) {
		t.Errorf("acquired in the order %v, want %v", got, want)
	}
}

func TestWaitersAcquireInOrder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		q := w.startWaiters(t, 10)
		time.Sleep(time.Second)
		mustRelease(t, holder)
		q.wantOrder(t, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9)
	})
}

func TestCancelledWaitersLeaveTheQueue(t *testing.T) {
	for name, c := range map[string]struct{ leave, rest []int }{
		"the first":                             {[]int{0}, []int{1, 2, 3, 4}},
		"one in the middle":                     {[]int{2}, []int{0, 1, 3, 4}},
		"two in the middle, one behind another": {[]int{1, 2}, []int{0, 3, 4}},
		"all but the last":                      {[]int{1, 2, 3, 0}, []int{4}},
		"the last two":                          {[]int{3, 4}, []int{0, 1, 2}},
		"the last, the other way round":         {[]int{4, 3}, []int{0, 1, 2}},
		"all":                                   {[]int{2, 0, 4, 1, 3}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				holder := w.instance(t, redlock.Config{}).NewLock("k")
				must.Succeed(t, holder.TryLock(t.Context()))
				q := w.startWaiters(t, 5)
				time.Sleep(time.Second)
				for _, i := range c.leave {
					q.cancel(i)
				}
				mustRelease(t, holder)
				q.wantOrder(t, c.rest...)
				l := q.p.NewLock("k") // who comes now is the first of a new queue
				must.Succeed(t, l.Lock(t.Context()))
				mustRelease(t, l)
			})
		})
	}
}

// Of any number of waiters, one sends commands. On three nodes it also reads the lease, to rule out a collision.
func TestOnlyOneWaiterSendsCommands(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{Expiry: time.Minute}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		synctest.Wait()
		before := w.commands()
		const n = 50
		q := w.startWaiters(t, n)
		time.Sleep(5 * time.Second)
		if sent := (w.commands() - before - w.looksIn(5*time.Second)) / len(w); sent > 20 {
			t.Errorf("%d commands on each server while %d wait", sent, n)
		}
		mustRelease(t, holder)
		for _, ended := range q.released {
			<-ended
		}
	})
}

// While one of the waiters holds the lease, the next one makes no attempt.
func TestNextWaiterKnowsThatTheLeaseIsHeld(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder, p := w.instance(t, redlock.Config{}).NewLock("k"), w.instance(t, redlock.Config{})
		must.Succeed(t, holder.TryLock(t.Context()))
		first, second := p.NewLock("k"), p.NewLock("k")
		got := startWaiter(t, first)
		time.Sleep(time.Second)
		next := startWaiter(t, second)
		time.Sleep(time.Second)
		before := w.commands()
		mustRelease(t, holder)
		awaitAcquired(t, got, time.Second)
		synctest.Wait()
		if n := w.commands() - before; n > 8*len(w) { // some six per node for the release and the acquisition
			t.Errorf("%d commands for a handover: the next waiter has tried to acquire as well", n)
		}
		before = w.commands()
		time.Sleep(20 * time.Second)
		if n := w.commands() - before; n > w.looksIn(20*time.Second) {
			t.Errorf("%d commands while another Lock of the same manager has the lease", n)
		}
		mustRelease(t, first)
		awaitAcquired(t, next, time.Second)
	})
}

// One waiter acquires for an hour, and its key is deleted without a release. The next one tries when its own TTL has passed.
func TestNextWaiterNoticesALeaseThatEndsEarly(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		holder, p := w.instance(t, redlock.Config{}).NewLock("k"), w.instance(t, redlock.Config{})
		must.Succeed(t, holder.TryLock(t.Context()))
		long, short := p.NewLock("k", redlock.WithExpiry(time.Hour)), p.NewLock("k", redlock.WithExpiry(10*time.Second))
		got := startWaiter(t, long)
		time.Sleep(time.Second)
		next := startWaiter(t, short)
		time.Sleep(time.Second)
		mustRelease(t, holder)
		awaitAcquired(t, got, time.Second)
		time.Sleep(time.Second)
		w.each(func(i int) { w[i].Del("k") })
		awaitAcquired(t, next, 11*time.Second)
	})
}

// The errors of all waiters are the same, whatever their place in the queue is.
func TestWaiterThatGivesUpHasNotAcquired(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		must.Succeed(t, w.instance(t, redlock.Config{Expiry: time.Hour}).NewLock("k").TryLock(t.Context()))
		p, errs := w.instance(t, redlock.Config{}), make(chan error)
		for i := range 2 {
			async(t, func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				errs <- p.NewLock("k").Lock(ctx)
			})
			time.Sleep(time.Duration(1-i) * time.Millisecond)
		}
		for range 2 {
			err := <-errs
			wantIs(t, err, redlock.ErrNotAcquired)
			wantIs(t, err, context.DeadlineExceeded)
		}
	})
}

// The processes that wait for one lease must not all try to acquire it at the same moment.
func TestProcessesComeOneAfterTheOther(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		holder := w.instance(t, redlock.Config{Expiry: time.Hour}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		ctx, cancel := context.WithCancel(t.Context())
		const processes = 50
		for range processes {
			l := w.instance(t, redlock.Config{Expiry: time.Hour}).NewLock("k")
			async(t, func() { _ = l.Lock(ctx) })
		}
		time.Sleep(time.Second)
		synctest.Wait()
		var attempts atomic.Int64
		w[0].Server().SetPreHook(func(_ *server.Peer, cmd string, _ ...string) bool {
			if cmd == "SET" {
				attempts.Add(1)
			}
			return false
		})
		mustRelease(t, holder)
		time.Sleep(100 * time.Microsecond)
		synctest.Wait()
		if n := attempts.Load(); n > processes/2 {
			t.Errorf("%d processes come at once", n)
		}
		time.Sleep(time.Second)
		if n := attempts.Load(); n < processes {
			t.Errorf("only %d processes have tried", n)
		}
		cancel()
	})
}
