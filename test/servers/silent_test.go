//go:build servers

package servers

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// roomy leaves the servers of a busy machine time for a failover. The tests bound the client's share of it.
var roomy = durations{3 * time.Minute, 2 * time.Minute, time.Second}

// findsWithin is how soon after the servers a client knows the new primary.
const findsWithin = 3 * time.Second

func awaitAnswer(t *testing.T, client *redis.Client) {
	t.Helper()
	wait.ForSuccess(t, "Redis answers", func() error { return client.Ping(t.Context()).Err() })
}

// awaitRenewal waits until the leader renews its lease on the new primary.
func (c *contest) awaitRenewal(primary *redistest.Server, within time.Duration) {
	c.t.Helper()
	begin := time.Now()
	ttl := func() time.Duration { return primary.Client().PTTL(c.t.Context(), c.leaseKey()).Val() }
	for before, now := ttl(), ttl(); now <= before; before, now = now, ttl() {
		if c.judge.since(begin) > within {
			c.t.Errorf("%v: no renewal on the new primary within %v; %s", c, within, c.logs())
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	c.t.Logf("%v: the lease is renewed on the new primary after %v", c, time.Since(begin))
}

// The primary and the Sentinel that the clients listen to fall silent together. The options are those of connect/doc.go.
func TestTermOutlivesASilentMachine(t *testing.T) {
	t.Parallel()
	const idleTime = 2 * time.Second // for the default of 30 minutes, after which asking the Sentinel needs a new connection
	for _, fault := range []string{"frozen", "unplugged"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			d := redistest.StartSentinel(t)
			primary, replica, sentinel := d.Primary(), d.Replica(), d.Sentinels()[0]
			var unplugged atomic.Bool
			dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
				defer cancel()
				defer context.AfterFunc(t.Context(), cancel)()
				if unplugged.Load() && (addr == primary.Addr() || addr == sentinel.Addr()) {
					<-ctx.Done() // the kernel would accept the connection for a frozen process
				}
				return new(net.Dialer).DialContext(ctx, network, addr)
			}
			c := newContest(t, func(t *testing.T) []redlock.Node {
				client := redis.NewFailoverClient(&redis.FailoverOptions{
					MasterName: d.Name(), SentinelAddrs: []string{sentinel.Addr()}, Dialer: dial, // it learns of the others
					DialTimeout: time.Second, ReadTimeout: 500 * time.Millisecond, MaxRetries: -1, DialerRetries: 1,
					ConnMaxIdleTime: idleTime,
				})
				t.Cleanup(func() { _ = client.Close() })
				awaitAnswer(t, client)
				return []redlock.Node{client}
			}, "Sentinel: machine "+fault, byElector, redistest.Key(t), roomy)
			awaitReplicated(t, primary)
			time.Sleep(idleTime)
			failed := time.Now()
			unplugged.Store(fault == "unplugged")
			sentinel.Stop()
			primary.Stop()
			awaitPromoted(t, d, primary)
			t.Logf("the primary is back after %v", time.Since(failed))
			c.awaitRenewal(replica, findsWithin+roomy.retry)
			c.wantTerms(1, failed)
		})
	}
}
