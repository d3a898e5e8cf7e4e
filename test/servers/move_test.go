//go:build servers

package servers

import (
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// The slot of a lease moves to another master while the lease is held. The lease can be renewed and released on both sides. A
// free lease cannot be acquired before the end of the move: a command with two keys, one of which is missing, returns TRYAGAIN,
// and the error says so.
func TestSlotWithTheLeaseMoves(t *testing.T) {
	for _, k := range kinds {
		t.Run(string(k), func(t *testing.T) {
			t.Parallel()
			c := redistest.StartCluster(t)
			dur := durations{6 * time.Second, 4 * time.Second, 300 * time.Millisecond}
			x := newContest(t, onCluster(c), "Cluster: slot moves", k, uniqueName(t, everywhere), dur)

			// Given a lease that has moved alone,
			failed := time.Now()
			m := c.BeginMove(x.leaseKey())
			m.Keys(x.leaseKey())
			time.Sleep(dur.lease - time.Second) // without a renewal, less than a second would be left
			if ttl := ttlWhereItMoves(t, m, x.leaseKey()); ttl < dur.lease/2 {
				t.Errorf("on the side to which it moves the lease has %v left: %s", ttl, x.logs())
			}
			x.wantTerms(1, failed)

			// when it is released, nobody can acquire it
			x.leader().end()
			if err := tryLock(t, x); err == nil || !strings.Contains(err.Error(), "TRYAGAIN") {
				t.Errorf("the error does not say TRYAGAIN: %v", err)
			}
			m.Keys(x.counterKey())
			if err := tryLock(t, x); err == nil || !strings.Contains(err.Error(), "TRYAGAIN") {
				t.Errorf("the error does not say TRYAGAIN: %v", err)
			}
			x.wantTerms(1, failed)

			// before the move is over. The release could not stop the timer of the lock delay.
			m.End()
			over := time.Now()
			if _, ok := x.awaitTerm(2, over, dur.lease+time.Second); !ok {
				return
			}
			x.join("third")
			time.Sleep(settleTime)
			x.wantTerms(2, failed)
			x.conclude(failed, over)
		})
	}
}

// ttlWhereItMoves reads the TTL from the new master.
func ttlWhereItMoves(t *testing.T, m *redistest.Move, key string) time.Duration {
	t.Helper()
	var ttl *redis.DurationCmd
	_, err := m.To().Client().Pipelined(t.Context(), func(p redis.Pipeliner) error {
		p.Do(t.Context(), "ASKING")
		ttl = p.PTTL(t.Context(), key)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return ttl.Val()
}

// tryLock tries to acquire the lease, as another process.
func tryLock(t *testing.T, x *contest) error {
	t.Helper()
	m, err := redlock.NewWithConfig(redlock.Config{}, x.deployment(t)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m.NewLock(x.leaseKey(), redlock.WithQuorumFencing(x.counterKey())).TryLock(t.Context())
}
