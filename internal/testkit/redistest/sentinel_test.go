//go:build long

package redistest

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func sentinelClient(t *testing.T, d *Sentinel) *redis.Client {
	t.Helper()
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: d.Name(), SentinelAddrs: d.Addrs(), DisableIdentity: true,
	})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestSentinelPromotesTheReplica(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*Server){"killed": (*Server).Kill, "frozen": (*Server).Stop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := StartSentinel(t)
			primary, replica := d.Primary(), d.Replica()
			client := sentinelClient(t, d)
			set(t, client, "k")
			wait.For(t, "the key is replicated", func() bool { return replica.exists("k") })
			fail(primary)
			d.await("the replica is promoted", d.Err)
			if got := d.Primary(); got != replica {
				t.Errorf("the primary is %s, want %s", got.Addr(), replica.Addr())
			}
			if got := replica.Client().Get(t.Context(), "k").Val(); got != "v" {
				t.Errorf("k = %q", got)
			}
		})
	}
}

func TestSentinelFailoverOnRequest(t *testing.T) {
	t.Parallel()
	d := StartSentinel(t)
	before, replica := d.Primary(), d.Replica()
	d.Failover()
	if got := d.Primary(); got != replica || d.Replica() != before {
		t.Errorf("the primary is %s, want %s", got.Addr(), replica.Addr())
	}
	set(t, sentinelClient(t, d), "k")
}

func TestProxiedSentinelHoldsReplication(t *testing.T) {
	t.Parallel()
	d := StartProxiedSentinel(t)
	client, proxy := sentinelClient(t, d), d.Proxy(d.Primary())
	replica := d.Replica()
	set(t, client, "k")
	wait.For(t, "the first key is replicated", func() bool { return replica.exists("k") })
	proxy.HoldMatching(ToClient, "held-key")
	set(t, client, "held-key")
	wait.For(t, "the replication is held", func() bool { return proxy.Held(ToClient) > 0 })
	if replica.exists("held-key") {
		t.Error("the held key is replicated")
	}
	d.Primary().Kill()
	d.await("the replica is promoted", d.Err)
	if d.Primary() != replica || replica.exists("held-key") || !replica.exists("k") {
		t.Error("the replica that lagged was not promoted, or has what it cannot have")
	}
}
