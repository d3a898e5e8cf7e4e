//go:build servers

package servers

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// fillPools leaves several idle connections in the pool for single commands, and in that for pipelines.
func fillPools(t *testing.T, client *redis.Client) {
	var group sync.WaitGroup
	for range 5 {
		group.Go(func() { client.Do(t.Context(), "BLPOP", "nothing", 0.3) })
		group.Go(func() {
			pipe := client.Pipeline()
			pipe.Do(t.Context(), "BLPOP", "nothing", 0.3)
			_, _ = pipe.Exec(t.Context())
		})
	}
	group.Wait()
}

// Each operation has one attempt, and meets a pool full of closed connections: alone, and in pipelines.
func TestClosedIdleTLSConnectionsCostNoOperation(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*redistest.Server) redis.UniversalClient{
		"RESP3": func(s *redistest.Server) redis.UniversalClient {
			return redis.NewClient(&redis.Options{Addr: s.Addr(), TLSConfig: s.TLS()})
		},
		"RESP2": func(s *redistest.Server) redis.UniversalClient {
			return redis.NewClient(&redis.Options{Addr: s.Addr(), TLSConfig: s.TLS(), Protocol: 2, MaxRetries: -1})
		},
		"Cluster": func(s *redistest.Server) redis.UniversalClient {
			config := s.TLS()
			config.ServerName = "127.0.0.1"
			return redis.NewClusterClient(&redis.ClusterOptions{TLSConfig: config, ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
				return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: s.Addr()}}}}, nil
			}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
			client := open(s)
			defer func() { _ = client.Close() }()
			m, err := redlock.NewSingle(client, redlock.Config{Expiry: 5 * time.Minute, OperationTimeout: 10 * time.Second, Attempts: 1})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = m.Close() }()
			for _, n := range []int{1, 20} {
				locks := make([]*redlock.Lock, n)
				for i := range locks {
					key := fmt.Sprintf("{%d-%d}", n, i)
					if locks[i] = m.NewLock(key); i%2 == 1 {
						locks[i] = m.NewLock(key, redlock.WithQuorumFencing(key+":fence"))
					}
				}
				extend := func(l *redlock.Lock, ctx context.Context) error { return l.Extend(ctx, 10*time.Minute) }
				for _, operation := range []func(*redlock.Lock, context.Context) error{(*redlock.Lock).TryLock, extend, (*redlock.Lock).Unlock} {
					closeIdle(t, s, client)
					var group sync.WaitGroup
					for _, l := range locks {
						group.Go(func() {
							if err := operation(l, t.Context()); err != nil {
								t.Error(err)
							}
						})
					}
					group.Wait()
				}
			}
		})
	}
}

// closeIdle makes the server close the connections as after its timeout, which on a busy machine could also hit one in use.
func closeIdle(t *testing.T, s *redistest.Server, client redis.UniversalClient) {
	pooled, _ := client.(*redis.Client)
	if cluster, ok := client.(*redis.ClusterClient); ok {
		pooled, _ = cluster.MasterForKey(t.Context(), "any")
	}
	fillPools(t, pooled)
	if closed, err := s.Client().ClientKillByFilter(t.Context(), "TYPE", "normal").Result(); err != nil || closed < 2 {
		t.Fatalf("%d connections were closed: %v", closed, err)
	}
}
