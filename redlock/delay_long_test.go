//go:build long || !race

package redlock_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLeaseThatVanishedIsNotFree(t *testing.T) {
	const all = "k k:timer k:term counter"
	for name, c := range map[string]struct {
		keys              string
		witness, volatile bool
		wait              time.Duration
	}{
		"lease":                  {"k", false, false, 25 * time.Second},
		"lease and counter":      {"k counter", false, false, 25 * time.Second},
		"keys with a TTL":        {"k k:timer", false, false, 30 * time.Second},
		"lease and record":       {"k k:term", false, false, 30 * time.Second},
		"all but the counter":    {"k k:timer k:term", true, false, 30 * time.Second},
		"all, with a witness":    {all, true, false, 30 * time.Second},
		"all, without a witness": {all, false, true, 30 * time.Second},
	} {
		for _, unlocks := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, Unlock %v", name, unlocks), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, w world) {
					cfg := redlock.Config{Volatile: c.volatile}
					a, _ := delayed(w.instance(t, cfg).Manager, redlock.WithAutoRenew(10*time.Second))
					b, witness := delayed(w.instance(t, cfg).Manager)
					must.Succeed(t, a.Lock(t.Context()))
					time.Sleep(time.Second)
					if c.witness {
						_, _, err := witness.Holder(t.Context(), time.Second)
						must.Succeed(t, err)
					}
					time.Sleep(14 * time.Second)
					w.del(c.keys)
					wait := c.wait
					if unlocks {
						wait = 8 * time.Second // the next renewal, and then the end of the work
						async(t, func() { time.Sleep(wait); wantIs(t, a.Unlock(context.Background()), redlock.ErrLockLost) })
					}
					wantLockAfter(t, b, wait)
					if b.FencingToken() <= a.FencingToken() || b.FencingToken() >= 1<<53 {
						t.Errorf("token %d follows %d", b.FencingToken(), a.FencingToken())
					}
					time.Sleep(time.Second)
				})
			})
		}
	}
}

// A Lock without the option stands for a process that knows no lock delay.
func TestLockDelaySlowsNoFirstLeaseHandoverOrTakeover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		var wait time.Duration
		for i, step := range strings.Fields("release plain-release expire release expire plain-expire release") {
			m := w.instance(t, redlock.Config{}).Manager
			l, _ := delayed(m)
			if strings.HasPrefix(step, "plain") {
				l = m.NewLock("k", redlock.WithQuorumFencing("counter"))
			}
			wantLockAfter(t, l, wait)
			if l.FencingToken() != uint64(i+1) {
				t.Errorf("lease %d has token %d", i+1, l.FencingToken())
			}
			if wait = 30 * time.Second; strings.HasSuffix(step, "release") {
				mustRelease(t, l)
				wait = 0
			}
			must.Succeed(t, m.Close())
		}
	})
}
