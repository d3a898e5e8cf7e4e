package clients

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

// oddKeys are unusual but valid keys. Each has the hash tag {x}, so that it also works on a Cluster.
var oddKeys = map[string]string{
	"spaces":                    " {x} two  words ",
	"a line break":              "{x}first\r\nDEL {x}second\r\n",
	"a NUL":                     "{x}\x00zero",
	"not UTF-8":                 "{x}\xff\xfe\x80",
	"other letters":             "{x}größe/鍵/🔑",
	"braces in braces":          "{x}{y}}{",
	"glob characters":           "{x}*?[a-z]\\",
	"quotes":                    `{x}"'` + "`",
	"a colon, and nothing else": "{x}:",
	"the name of a channel":     "{x}:released",
	"long":                      "{x}" + strings.Repeat("long", 4096),
}

// Lease and counter are stored with exactly these names. The lease works like any other, and waiters are notified of its release.
func TestOddKeys(t *testing.T) {
	t.Parallel()
	plain := withOptions(func(*redis.Options) {})
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		holder, waiter := d.manager(t, plain, patient), d.manager(t, plain, patient)
		for name, key := range oddKeys {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				wantLife(t, holder, waiter, key, key+":fence", func() {
					n := 0
					for _, s := range d.servers {
						n += int(s.Client().Exists(t.Context(), key, key+":fence").Val())
					}
					if n < 2*(len(d.servers)/2+1) {
						t.Errorf("the servers have %d of the keys", n)
					}
				})
				d.wantFree(t, key, soon)
			})
		}
	})
}

// Very short leases still have one holder at a time. The test runs alone: on a busy machine every attempt times out, and undoing
// them keeps it busy.
func TestExpiryUnderTenMilliseconds(t *testing.T) {
	const contenders, atLeast, atMost = 4, 2 * time.Second, 30 * time.Second
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		var locks []*redlock.Lock
		for range contenders {
			m := d.manager(t, withOptions(func(*redis.Options) {}), redlock.Config{OperationTimeout: 20 * time.Millisecond, Attempts: 1})
			locks = append(locks, m.NewLock("short", redlock.WithExpiry(9*time.Millisecond), redlock.WithAutoRenew(3*time.Millisecond)))
		}
		var acquired atomic.Int64
		var stop atomic.Bool
		var contending sync.WaitGroup
		defer contending.Wait()
		defer stop.Store(true)
		for _, l := range locks {
			contending.Go(func() {
				for !stop.Load() {
					holdFor(t, l, 5*time.Millisecond, &acquired)
					time.Sleep(2 * time.Millisecond)
					if acquired.Load() == 0 {
						time.Sleep(100 * time.Millisecond)
					}
				}
			})
		}
		for begin := time.Now(); time.Since(begin) < atLeast || acquired.Load() == 0; time.Sleep(200 * time.Microsecond) {
			wantOneHolder(t, locks)
			if time.Since(begin) > atMost {
				t.Fatal("nobody had it")
			}
		}
	})
}

// holdFor tries to acquire l once, and counts it if that succeeds.
func holdFor(t *testing.T, l *redlock.Lock, d time.Duration, acquired *atomic.Int64) {
	err := l.TryLock(context.Background())
	if err == nil {
		acquired.Add(1)
		time.Sleep(d)
		err = l.Unlock(context.Background()) // it may be over
	}
	var q *redlock.QuorumError
	if err != nil && !errors.As(err, &q) && !errors.Is(err, redlock.ErrLockLost) {
		t.Errorf("%v", err)
	}
}

// wantOneHolder reads all locks twice. A lock that is held both times was held in between.
func wantOneHolder(t *testing.T, locks []*redlock.Lock) {
	t.Helper()
	var holders []*redlock.Lock
	var terms []string
	for _, l := range locks {
		if until := l.ValidUntil(); l.Held() {
			holders, terms = append(holders, l), append(terms, until.String())
		}
	}
	n := 0
	for i, l := range holders {
		// A later end may belong to a renewal or to another term. Only the same end shows that nothing changed.
		if l.Held() && l.ValidUntil().String() == terms[i] {
			n++
		}
	}
	if n > 1 {
		t.Errorf("%d hold it", n)
	}
}

// Such an expiry is refused, with its value, before any command is sent.
func TestExpiryThatDriftUsesUp(t *testing.T) {
	t.Parallel()
	m := start(t, 1).manager(t, withOptions(func(*redis.Options) {}), patient)
	for _, d := range []time.Duration{-time.Second, 999 * time.Microsecond, 2 * time.Millisecond} {
		err := m.NewLock("key", redlock.WithExpiry(d)).TryLock(t.Context())
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("WithExpiry is %v", d)) {
			t.Errorf("an expiry of %v: %v", d, err)
		}
	}
}
