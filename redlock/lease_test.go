package redlock

import (
	"context"
	"errors"
	"net"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

var (
	errLost = errors.New("connection reset")
	errDial = &net.OpError{Op: "dial", Err: errors.New("connection refused")}
)

// A key that may still appear on a node must be released there.
func TestLeaseIsSettledWhenNoKeyCanAppear(t *testing.T) {
	for _, c := range []struct {
		name    string
		sent    bool  // a write that creates the key
		outcome error // of that write; errPending: none yet
		deleted bool  // by the release
		release error
		want    bool
	}{
		{"nothing was sent", false, nil, false, nil, true},
		{"granted and deleted", true, nil, true, nil, true},
		{"granted, and expired since", true, nil, false, nil, true},
		{"never left", true, errDial, false, nil, true},
		{"reply lost, not there yet", true, errLost, false, nil, false},
		{"reply lost, found and deleted", true, errLost, true, nil, true},
		{"under way", true, errPending, false, nil, false},
		{"under way, found and deleted", true, errPending, true, nil, true},
		{"granted, release lost", true, nil, false, errLost, false},
		{"another type at the key", true, nil, false, wrongType{}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, w := newLease(new(Lock), 1), new(transport.Command)
			if c.sent && !l.createSent(0, w, boottime.Now(), time.Second) {
				t.Fatal("a first write must be allowed")
			}
			if c.sent && c.outcome != errPending {
				l.createAnswered(0, w, false, c.outcome)
			}
			if got := l.releaseAnswered(0, l.createState(0), c.deleted, c.release); got != c.want {
				t.Fatalf("settled = %v, want %v", got, c.want)
			}
		})
	}
}

// The answers to a SET and to the release after it may arrive in the other order.
func TestReleaseWithoutAKeyDoesNotSettleAPendingWrite(t *testing.T) {
	l, w := newLease(new(Lock), 1), new(transport.Command)
	l.createSent(0, w, boottime.Now(), time.Second)
	before := l.createState(0)         // the release is sent, and executed
	l.createAnswered(0, w, false, nil) // the write is executed after it, and answered first
	if l.releaseAnswered(0, before, false, nil) {
		t.Fatal("the lease counts as settled, and its key is on the node")
	}
}

var errPending = errors.New("no outcome yet")

type wrongType struct{}

func (wrongType) Error() string {
	return "WRONGTYPE Operation against a key holding the wrong kind of value"
}
func (wrongType) RedisError() {}

func TestOnlyOneCreatingWriteIsPendingAtATime(t *testing.T) {
	l, now := newLease(new(Lock), 1), boottime.Now()
	first := new(transport.Command)
	l.createSent(0, first, now, time.Second)
	l.createAnswered(0, first, false, errLost)
	if l.createSent(0, new(transport.Command), now.Add(999*time.Millisecond), time.Second) {
		t.Fatal("a second write while the fate of the first is open: it would be unknown which one a release deleted")
	}
	l.releaseAnswered(0, createPending, true, nil)
	if !l.createSent(0, new(transport.Command), now, time.Second) {
		t.Fatal("the first has been found: a second must be allowed")
	}
	if !l.createSent(0, new(transport.Command), now.Add(time.Second), time.Second) {
		t.Fatal("the TTL is over, and a write that did not arrive never will: another must be allowed")
	}
}

// A renewal that was not answered may be executed after a later one, and shorten it.
func TestUnansweredShorterRenewalLimitsTheTrustedTTL(t *testing.T) {
	now := boottime.Now()
	of := func(ttl time.Duration, known ...bool) *renewAttempt {
		a := &renewAttempt{ttl: ttl, from: now, nodes: make([]attemptOnNode, len(known))}
		for i, k := range known {
			a.nodes[i].answered = k
		}
		return a
	}
	for _, c := range []struct {
		earlier []*renewAttempt
		want    time.Duration
	}{
		{nil, time.Hour},
		{[]*renewAttempt{of(10*time.Second, false, true, true)}, time.Hour}, // one node of three may be cut short
		{[]*renewAttempt{of(10*time.Second, false, false, true)}, 10 * time.Second},
		{[]*renewAttempt{of(30*time.Second, false, true, true), of(10*time.Second, true, false, true)}, 30 * time.Second},
		{[]*renewAttempt{of(2*time.Hour, false, false, false)}, time.Hour},
	} {
		tm, a := &term{unanswered: c.earlier}, of(time.Hour, false, false, false)
		a.votes.Init(3)
		for i := range 3 {
			a.nodes[i].trusted = tm.trustedTTL(i, a.ttl)
			a.votes.Count(i, true, nil)
		}
		if got := a.trustedTTL(); got != c.want {
			t.Errorf("trusted with %v, want %v", got, c.want)
		}
	}
	lock := &Lock{opts: lockOptions{expiry: 20 * time.Second}}
	tm := &term{l: lock, unanswered: []*renewAttempt{of(10*time.Second, false)}}
	if tm.removeExpired(now.Add(20*time.Second + maxTransit - 1)); len(tm.unanswered) != 1 {
		t.Error("a renewal is forgotten that may still arrive")
	}
	if tm.removeExpired(now.Add(20*time.Second + maxTransit)); len(tm.unanswered) != 0 {
		t.Error("a renewal is not forgotten that can no longer arrive")
	}
}

// A server that is down makes every attempt fail at once, and the attempts go on for as long as the lease is valid.
func TestFailedRenewalsUseNoMoreMemoryThanOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		m, err := NewSingle(link.Client(t), Config{Expiry: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		l := m.NewLock("k", WithAutoRenew(time.Minute))
		if err := l.TryLock(t.Context()); err != nil {
			t.Fatal(err)
		}
		link.Cut()
		time.Sleep(10 * time.Minute)
		l.mu.Lock()
		defer l.mu.Unlock()
		if tm := l.term; tm.state != held || len(tm.unanswered) > 1 || len(tm.late) != 1 || len(tm.late[0]) > 1 {
			t.Errorf("state %v; %d renewals are in flight, and %v may still arrive", tm.state, len(tm.unanswered), tm.late)
		}
	})
}

// The first lease begins while another goroutine asks for the channel. This needs real time, as sync.Mutex ignores a bubble's clock.
func TestReleaseRequestedDuringTheFirstAcquisition(t *testing.T) {
	client := redis.NewClient(&redis.Options{Dialer: func(context.Context, string, string) (net.Conn, error) { return nil, errDial }})
	defer client.Close()
	m, err := New(client)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for range 1000 {
		l := m.NewLock("k")
		tm := &term{l: l, lease: newLease(l, 1), from: boottime.Now()}
		var requested <-chan struct{}
		hasRaced := interleave(t, l, func() { requested = l.ReleaseRequested() }, func() { l.hold(tm, time.Hour) })
		tm.recordReleaseRequest()
		select {
		case <-requested:
		default:
			t.Fatal("the release was requested, and the channel is not closed")
		}
		if l.endTerm(tm, released, ErrNotHeld); hasRaced {
			return
		}
	}
	t.Fatal("the acquisition never came during the call of ReleaseRequested")
}

// interleave calls both functions, and tries to give second the mutex of a new Lock as soon as first unlocks it. It reports whether that
// has worked. Both functions must set l.term.
//
// A sync.Mutex serves its waiters in order once a waiter has waited for a millisecond, was woken, and has found it locked again.
func interleave(t *testing.T, l *Lock, first, second func()) bool {
	done := make(chan struct{}, 2)
	l.mu.Lock()
	for i, call := range []func(){first, second} {
		go func() { call(); done <- struct{}{} }()
		awaitMutexWaiters(t, i+1)
	}
	time.Sleep(2 * time.Millisecond)
	l.mu.Unlock()
	l.mu.Lock()
	bothStillWait := l.term == nil
	if bothStillWait {
		awaitMutexWaiters(t, 2)
	}
	l.mu.Unlock()
	<-done
	<-done
	return bothStillWait
}

// awaitMutexWaiters waits until n goroutines of interleave are blocked on a mutex.
func awaitMutexWaiters(t *testing.T, n int) {
	for range 10_000 {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2)
		waiting := 0
		for stack := range strings.SplitSeq(stacks.String(), "\n\n") {
			if strings.Contains(stack, "[sync.Mutex.Lock") && strings.Contains(stack, "redlock.interleave") {
				waiting++
			}
		}
		if waiting == n {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Fatalf("fewer than %d goroutines wait for the mutex", n)
}
