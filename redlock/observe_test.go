package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// recorder is an Observer that keeps all events.
type recorder struct {
	mu     sync.Mutex
	events []redlock.Event
}

func (r *recorder) Observe(e redlock.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, e)
}

// take waits until all events have been delivered, in a bubble, and returns those since the last call.
func (r *recorder) take() []redlock.Event {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	events := r.events
	r.events = nil
	return events
}

// want fails the test unless these events, with these durations, were delivered since the last call.
func (r *recorder) want(t *testing.T, want ...redlock.Event) {
	t.Helper()
	got := r.take()
	for i := range max(len(got), len(want)) {
		switch {
		case i >= len(got):
			t.Errorf("event %d is missing: %+v", i, want[i])
		case i >= len(want):
			t.Errorf("event %d is one too many: %+v", i, got[i])
		default:
			if w := want[i].Err; w != nil && errors.Is(got[i].Err, w) {
				want[i].Err = got[i].Err
			}
			if want[i].Key == "" {
				want[i].Key = "k"
			}
			if got[i] != want[i] {
				t.Errorf("event %d:\n%+v, want\n%+v", i, got[i], want[i])
			}
		}
	}
}

// observed returns an instance with a recorder. It is connected, and every command takes 20ms.
func (w world) observed(t *testing.T, cfg redlock.Config) (*instance, *recorder) {
	t.Helper()
	r := new(recorder)
	cfg.Observer = r
	p := w.instance(t, cfg)
	for _, warm := range []*redlock.Lock{p.NewLock("warm"), p.NewLock("warm", redlock.WithMetadata("by another script"))} {
		must.Succeed(t, warm.TryLock(t.Context()))
		must.Succeed(t, warm.Extend(t.Context(), time.Minute))
		must.Succeed(t, warm.Unlock(t.Context()))
	}
	p.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 20*time.Millisecond) })
	r.take()
	return p, r
}

const trip = 20 * time.Millisecond

func TestAcquisitionsRenewalsAndReleasesAreObserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{Expiry: 10 * time.Second})
		l := p.NewLock("k", redlock.WithAutoRenew(2*time.Second))
		must.Succeed(t, l.TryLock(t.Context()))
		r.want(t, redlock.Event{Kind: redlock.EventAcquired, Duration: trip})
		time.Sleep(3 * time.Second)
		events := r.take()
		if len(events) != 1 || events[0].Kind != redlock.EventRenewed || events[0].Duration != trip ||
			events[0].Held < time.Second || events[0].Held > 2*time.Second {
			t.Errorf("automatic renewal: %+v", events)
		}
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		r.want(t, redlock.Event{Kind: redlock.EventRenewed, Duration: trip, Held: 3*time.Second + trip})
		must.Succeed(t, l.Unlock(t.Context()))
		r.want(t, redlock.Event{Kind: redlock.EventReleased, Duration: trip, Held: 3*time.Second + trip})
		wantIs(t, l.Unlock(t.Context()), redlock.ErrNotHeld)
		r.want(t)
	})
}

func TestRefusalsAreObserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{Attempts: 1})
		holder := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))
		l := p.NewLock("k")
		begin := time.Now()
		wantIs(t, l.TryLock(t.Context()), redlock.ErrNotAcquired)
		r.want(t, redlock.Event{Kind: redlock.EventRefused, Duration: time.Since(begin), Err: redlock.ErrNotAcquired})

		must.Succeed(t, holder.Unlock(t.Context()))
		time.Sleep(time.Second) // until the first attempt is undone on the last node, too: the next command waits behind that
		p.each((*bubble.Link).Silence)
		wantIs(t, l.TryLock(t.Context()), redlock.ErrNotAcquired)
		r.want(t, redlock.Event{Kind: redlock.EventRefused, Duration: 500 * time.Millisecond, Err: redlock.ErrNotAcquired})

		// Operations that send no command are not refused.
		_ = p.NewLock("").TryLock(t.Context())
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		wantIs(t, l.TryLock(ended), context.Canceled)
		r.want(t)
	})
}

func TestWaitsAreObserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{})
		holder := w.instance(t, redlock.Config{}).NewLock("k")
		must.Succeed(t, holder.TryLock(t.Context()))

		first, second := p.NewLock("k"), p.NewLock("k")
		got := make(chan error)
		begin := time.Now()
		go func() { got <- first.Lock(t.Context()) }()
		time.Sleep(time.Second)
		events := r.take()
		if len(events) != 1 || events[0].Kind != redlock.EventWaiting || events[0].Duration < trip || events[0].Duration > 3*trip {
			t.Fatalf("a Lock that is refused: %+v", events)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantIs(t, second.Lock(ctx), context.DeadlineExceeded)
		r.want(t,
			redlock.Event{Kind: redlock.EventWaiting},
			redlock.Event{Kind: redlock.EventWaited, Duration: time.Second},
			redlock.Event{Kind: redlock.EventRefused, Duration: time.Second, Err: context.DeadlineExceeded})

		must.Succeed(t, holder.Unlock(t.Context()))
		must.Succeed(t, <-got)
		took := time.Since(begin)
		r.want(t,
			redlock.Event{Kind: redlock.EventWaited, Duration: took - trip},
			redlock.Event{Kind: redlock.EventAcquired, Duration: took})

		// Acquiring a free lease is not a wait.
		must.Succeed(t, first.Unlock(t.Context()))
		must.Succeed(t, second.Lock(t.Context()))
		r.want(t,
			redlock.Event{Kind: redlock.EventReleased, Duration: trip, Held: 0},
			redlock.Event{Kind: redlock.EventAcquired, Duration: trip})
	})
}

func TestMissedRenewalsAndTheLossAreObserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		cfg := redlock.Config{Expiry: 2 * time.Second, OperationTimeout: 300 * time.Millisecond}
		p, r := w.observed(t, cfg)
		l := p.NewLock("k", redlock.WithAutoRenew(500*time.Millisecond), redlock.WithRenewDeadline(1500*time.Millisecond))
		must.Succeed(t, l.TryLock(t.Context()))
		from := time.Now().Add(-trip) // of the last confirmation
		p.each((*bubble.Link).Silence)
		<-l.Lost()
		lost := time.Now()
		events := r.take()
		if events[0].Kind != redlock.EventAcquired || len(events) < 4 {
			t.Fatalf("%+v", events)
		}
		for _, e := range events[1 : len(events)-1] {
			if e.Kind != redlock.EventMissed || e.Duration != 300*time.Millisecond || !errors.Is(e.Err, redlock.ErrInconclusive) {
				t.Errorf("%+v, want a missed renewal", e)
			}
		}
		r.events = events[len(events)-1:]
		r.want(t, redlock.Event{
			Kind: redlock.EventLost, Duration: lost.Sub(from), Held: lost.Sub(from) - trip, Err: redlock.ErrLockLost,
		})
		var q *redlock.QuorumError
		if !errors.As(events[len(events)-1].Err, &q) || q.Gone() || len(q.NodeErrors) == 0 {
			t.Errorf("the loss is %v, want the nodes that did not answer", events[len(events)-1].Err)
		}
		time.Sleep(5 * time.Second) // whatever is undone later
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		r.want(t)
	})
}

func TestReasonOfALossIsObserved(t *testing.T) {
	lose := map[string]struct {
		how func(w world, p *instance, l *redlock.Lock)
		is  func(err error) bool
	}{
		"gone": {
			func(w world, p *instance, l *redlock.Lock) {
				for _, s := range w {
					s.FlushAll()
				}
				_ = l.Extend(context.Background(), time.Minute)
			},
			func(err error) bool {
				var q *redlock.QuorumError
				return errors.As(err, &q) && q.Gone()
			},
		},
		"unreachable": {
			func(w world, p *instance, l *redlock.Lock) {
				p.each((*bubble.Link).Silence)
				_ = l.Extend(context.Background(), time.Minute)
			},
			func(err error) bool {
				var q *redlock.QuorumError
				return errors.As(err, &q) && !q.Gone()
			},
		},
		"expired": {
			func(world, *instance, *redlock.Lock) { time.Sleep(time.Minute) },
			func(err error) bool { var q *redlock.QuorumError; return !errors.As(err, &q) },
		},
		"expired during a renewal": {
			func(w world, p *instance, l *redlock.Lock) {
				time.Sleep(29600 * time.Millisecond)
				p.each((*bubble.Link).Silence)
				_ = l.Extend(context.Background(), time.Minute)
			},
			func(err error) bool {
				var q *redlock.QuorumError
				return errors.As(err, &q) && !q.Gone()
			},
		},
	}
	for reason, c := range lose {
		t.Run(reason, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p, r := w.observed(t, redlock.Config{})
				l := p.NewLock("k")
				must.Succeed(t, l.TryLock(t.Context()))
				c.how(w, p, l)
				events := r.take()
				if len(events) != 2 || events[1].Kind != redlock.EventLost || !errors.Is(events[1].Err, redlock.ErrLockLost) || !c.is(events[1].Err) {
					t.Errorf("%+v", events)
				}
			})
		})
	}
}

// A release that no majority confirms, and one after Close. Both events report the end of the lease.
func TestReleasesThatFailAreObserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{})
		l, other := p.NewLock("k"), p.NewLock("other", redlock.WithMetadata("x"))
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, other.TryLock(t.Context()))
		r.take()
		for _, s := range w {
			s.FlushAll()
		}
		wantIs(t, l.Unlock(t.Context()), redlock.ErrLockLost)
		r.want(t, redlock.Event{Kind: redlock.EventReleased, Duration: trip, Held: trip, Err: redlock.ErrLockLost})
		must.Succeed(t, p.Close())
		wantIs(t, other.Unlock(t.Context()), redlock.ErrClosed)
		r.want(t, redlock.Event{Kind: redlock.EventReleased, Key: "other", Held: trip, Err: redlock.ErrClosed})
	})
}

func TestLossAfterCloseIsObserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{Expiry: 5 * time.Second})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, p.Close())
		<-l.Lost()
		valid := p.Validity(5 * time.Second)
		r.want(t,
			redlock.Event{Kind: redlock.EventAcquired, Duration: trip},
			redlock.Event{Kind: redlock.EventLost, Duration: valid, Held: valid - trip, Err: redlock.ErrLockLost})
	})
}

func TestFencingTokensAreObserved(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{})
		l := p.NewLock("{k}", redlock.WithFencingToken("{k}:fence"))
		for token := uint64(1); token <= 2; token++ {
			must.Succeed(t, l.TryLock(t.Context()))
			must.Succeed(t, l.Unlock(t.Context()))
			r.want(t,
				redlock.Event{Kind: redlock.EventAcquired, Key: "{k}", Duration: trip, FencingToken: token},
				redlock.Event{Kind: redlock.EventReleased, Key: "{k}", Duration: trip, FencingToken: token})
		}
	})
}

// blockingObserver is an Observer that blocks until it is allowed to return.
type blockingObserver struct {
	recorder
	may chan struct{}
}

func (s *blockingObserver) Observe(e redlock.Event) {
	<-s.may
	s.recorder.Observe(e)
}

func TestStuckObserverDelaysNoLease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		slow := &blockingObserver{may: make(chan struct{})}
		p := w.instance(t, redlock.Config{Expiry: 2 * time.Second, Observer: slow})
		const leases = 20
		begin := time.Now()
		var locks []*redlock.Lock
		for i := range leases {
			l := p.NewLock(fmt.Sprint("k", i))
			if i%2 == 0 {
				l = p.NewLock(fmt.Sprint("k", i), redlock.WithAutoRenew(500*time.Millisecond))
			}
			must.Succeed(t, l.TryLock(t.Context()))
			locks = append(locks, l)
		}
		for i, l := range locks {
			if i%2 == 0 {
				continue // it is renewed
			}
			<-l.Lost()
			if d := time.Since(begin); d != p.Validity(2*time.Second) {
				t.Errorf("lease %d is reported lost after %v, want %v", i, d, p.Validity(2*time.Second))
			}
		}
		time.Sleep(10 * time.Second)
		for i := 0; i < leases; i += 2 {
			if !locks[i].Held() {
				t.Errorf("lease %d was not renewed", i)
			}
			must.Succeed(t, locks[i].Unlock(t.Context()))
		}
		close(slow.may)
		count := make(map[redlock.EventKind]int)
		for _, e := range slow.take() {
			count[e.Kind]++
			if e.Dropped != 0 {
				t.Errorf("%+v: nothing needs to be dropped", e)
			}
		}
		if count[redlock.EventAcquired] != leases || count[redlock.EventLost] != leases/2 || count[redlock.EventReleased] != leases/2 {
			t.Errorf("reported %v of %d leases", count, leases)
		}
	})
}

func TestCloseReportsAStuckObserver(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		slow := &blockingObserver{may: make(chan struct{})}
		p := w.instance(t, redlock.Config{Observer: slow})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		must.Succeed(t, l.Unlock(t.Context()))
		begin := time.Now()
		if err := p.Close(); err == nil || err.Error() != "redlock: closing: after 1s the Observer is still at work" {
			t.Errorf("Close returned %v", err)
		}
		if d := time.Since(begin); d != time.Second {
			t.Errorf("Close took %v", d)
		}
		close(slow.may)
		if events := slow.take(); len(events) != 2 {
			t.Errorf("reported %+v", events)
		}
	})
}

func TestCloseWaitsForTheObserver(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p, r := w.observed(t, redlock.Config{})
		l := p.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		mustRelease(t, l)
		must.Succeed(t, p.Close())
		r.mu.Lock() // without a wait for everybody to be idle
		defer r.mu.Unlock()
		if len(r.events) != 2 {
			t.Errorf("when Close has returned, reported %+v", r.events)
		}
	})
}

func TestEventKindsHaveNames(t *testing.T) {
	for k, want := range map[redlock.EventKind]string{
		0: "EventKind(0)", redlock.EventWaiting: "Waiting", redlock.EventLost: "Lost", redlock.EventReleased: "Released", 9: "EventKind(9)",
	} {
		if got := k.String(); got != want {
			t.Errorf("EventKind %d is %q, want %q", int(k), got, want)
		}
	}
}
