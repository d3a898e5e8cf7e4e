//go:build servers

package servers

import (
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// patientManager returns a Manager whose commands do not time out on a busy machine.
func patientManager(t *testing.T, client *redis.Client) *redlock.Manager {
	t.Helper()
	t.Cleanup(func() { _ = client.Close() })
	m, err := redlock.NewWithConfig(redlock.Config{Expiry: 5 * time.Minute, OperationTimeout: 10 * time.Second}, client)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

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

func TestClosedIdleTLSConnectionsCostNoOperation(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
	var locksByClient [][]*redlock.Lock
	options := []*redis.Options{{Protocol: 2, ConnMaxIdleTime: 3 * time.Second}}
	if redis.Version() >= "9.23" { // earlier ones never notice that a TLS connection is closed
		options = append(options, &redis.Options{}, &redis.Options{MaxRetries: -1})
	}
	for _, o := range options {
		o.Addr, o.TLSConfig = s.Addr(), s.TLS()
		client := redis.NewClient(o)
		m, locks := patientManager(t, client), make([]*redlock.Lock, 20)
		for i := range locks {
			locks[i] = m.NewLock(redistest.Key(t))
			if err := locks[i].TryLock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		locksByClient = append(locksByClient, locks)
		fillPools(t, client)
	}
	// The server closes them as after its timeout, which on a busy machine could also hit a connection in use.
	if err := s.Client().ClientKillByFilter(t.Context(), "TYPE", "normal").Err(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(6 * time.Second) // go-redis trusts a connection for 5s
	for i, locks := range locksByClient {
		extend := func(l *redlock.Lock) {
			if err := l.Extend(t.Context(), 10*time.Minute); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		}
		extend(locks[0]) // alone, and then in pipelines
		var group sync.WaitGroup
		for _, l := range locks {
			group.Go(func() { extend(l) })
		}
		group.Wait()
	}
}
