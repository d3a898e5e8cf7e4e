//go:build long

package redistest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// clusterClient returns a client that only knows the addresses, and does not follow redirections.
func clusterClient(t *testing.T, c *Cluster) *redis.ClusterClient {
	t.Helper()
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.Addrs(), DisableIdentity: true})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestClusterPromotesTheReplicaOfAKilledMaster(t *testing.T) {
	t.Parallel()
	c := StartCluster(t)
	client := clusterClient(t, c)
	if err := client.Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	master := c.MasterOf("k")
	replica := c.ReplicaOf(master)
	wait.For(t, "the key is replicated", func() bool { return replica.Client().DBSize(t.Context()).Val() == 1 })
	master.Kill()
	c.AwaitOK()
	if got := c.MasterOf("k"); got != replica {
		t.Errorf("the master is %s, want %s", got.Addr(), replica.Addr())
	}
	if got := replica.Client().Get(t.Context(), "k").Val(); got != "v" {
		t.Errorf("k = %q", got)
	}
	// and the killed server comes back as a replica.
	master.Restart()
	c.AwaitReplicas()
	if got := c.ReplicaOf(replica); got != master {
		t.Errorf("the replica is %s, want %s", got.Addr(), master.Addr())
	}
}

func TestClusterFailoverOnRequest(t *testing.T) {
	t.Parallel()
	c := StartCluster(t)
	before := c.MasterOf("k")
	replica := c.ReplicaOf(before)
	c.Failover("k")
	if got := c.MasterOf("k"); got != replica {
		t.Errorf("the master is %s, want %s", got.Addr(), replica.Addr())
	}
	c.AwaitReplicas()
	if got := c.ReplicaOf(replica); got != before {
		t.Errorf("the replica is %s, want %s", got.Addr(), before.Addr())
	}
}

// TestMove shows the answers that a client gets during a move.
func TestMove(t *testing.T) {
	t.Parallel()
	c := StartCluster(t)
	client := clusterClient(t, c)
	for _, key := range []string{"{k}:a", "{k}:b"} {
		if err := client.Set(t.Context(), key, "v", 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	both := func(s *Server) string { return errorText(s.Client().MGet(t.Context(), "{k}:a", "{k}:b").Err()) }
	m := c.BeginMove("{k}:a")
	if m.From() == m.To() {
		t.Fatal("it moves to where it is")
	}
	if got := both(m.From()); got != "" {
		t.Errorf("before a key has moved: %q", got)
	}
	m.Keys("{k}:a", "{k}:nonexistent")
	if got := errorText(m.From().Client().Get(t.Context(), "{k}:a").Err()); !strings.HasPrefix(got, "ASK ") {
		t.Errorf("after a key has moved: %q", got)
	}
	if got := both(m.From()); !strings.HasPrefix(got, "TRYAGAIN ") {
		t.Errorf("with a key on either side: %q", got)
	}
	m.End()
	if got := both(m.From()); !strings.HasPrefix(got, "MOVED ") {
		t.Errorf("after the slot has moved: %q", got)
	}
	if got := both(m.To()); got != "" || c.MasterOf("{k}:a") != m.To() {
		t.Errorf("at the new master: %q", got)
	}
}

func TestProxiedClusterHoldsReplication(t *testing.T) {
	t.Parallel()
	c := StartProxiedCluster(t)
	client := clusterClient(t, c)
	master := c.MasterOf("k")
	replica, proxy := c.ReplicaOf(master), c.Proxy(master)
	proxy.HoldMatching(ToClient, "held-key")
	for _, key := range []string{"k", "{k}held-key", "{k}later"} {
		if err := client.Set(t.Context(), key, "v", 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	wait.For(t, "the replication is held", func() bool { return proxy.Held(ToClient) > 0 })
	wait.For(t, "the first key is replicated", func() bool { return replica.exists("k") })
	if replica.exists("{k}held-key") || replica.exists("{k}later") {
		t.Error("what is written behind the held key is replicated")
	}
	proxy.Release(ToClient)
	wait.For(t, "all is replicated", func() bool { return replica.exists("{k}held-key") && replica.exists("{k}later") })
}

// exists also works on a replica.
func (s *Server) exists(key string) bool {
	keys, err := s.client.Keys(context.Background(), "*").Result()
	return err == nil && slices.Contains(keys, key)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
