package redlock

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// A lease that is renewed in the background, or waits for its end, has one entry, and none when it has ended.
func TestEndedLeasesLeaveTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := bubble.Redis(t)
		m, err := NewSingle(client(), Config{Expiry: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		scheduled := m.schedule.Len
		l := m.NewLock("k", WithAutoRenew(time.Minute))
		for range 100 {
			if err := l.TryLock(context.Background()); err != nil {
				t.Fatal(err)
			}
			if err := l.Extend(context.Background(), time.Minute); err != nil {
				t.Fatal(err)
			}
			if n := scheduled(); n != 1 {
				t.Fatalf("there are %d entries for one lease", n)
			}
			if err := l.Unlock(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
		if n := scheduled(); n != 0 {
			t.Errorf("there are %d entries for no lease", n)
		}
		if err := l.TryLock(context.Background()); err != nil {
			t.Fatal(err)
		}
		server.FlushAll()
		<-l.Lost()
		time.Sleep(time.Second)
		if n := scheduled(); n != 0 {
			t.Errorf("there are %d entries for a lease that is lost", n)
		}
	})
}

// An expired validity begins no term and extends none: a machine may be suspended at any moment.
func TestLeaseIsNotHeldAfterItsValidity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		m, err := NewSingle(client())
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		l := m.NewLock("k")
		fresh := func() *term { return &term{l: l, lease: newLease(l, 1), from: boottime.Now()} }
		late := fresh()
		time.Sleep(time.Second)
		if l.hold(late, time.Second) || l.Held() {
			t.Error("a lease is held whose validity is over")
		}
		tm := fresh()
		if !l.hold(tm, time.Second) {
			t.Fatal("a lease with a second of validity is not held")
		}
		extend := func(from boottime.Instant, valid time.Duration) bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return tm.extendValidity(boottime.Now(), from, valid)
		}
		from := boottime.Now()
		time.Sleep(500 * time.Millisecond)
		if extend(from, 400*time.Millisecond) {
			t.Error("extended into the past")
		}
		l.mu.Lock()
		tm.until = boottime.Now() // over, and nobody has looked yet
		revived := tm.extendValidity(boottime.Now(), boottime.Now(), time.Minute)
		l.mu.Unlock()
		if revived {
			t.Error("a lease that was over is held again")
		}
	})
}
