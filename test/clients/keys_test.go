package clients

import (
	"context"
	"errors"
	"fmt"
	"strings"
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
