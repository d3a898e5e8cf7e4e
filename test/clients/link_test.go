package clients

import (
	"testing"
	"testing/synctest"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// This test holds the link of electiontest, and of the tests in virtual time, against a real server.
func TestClosedConnectionsFailNoAttemptOverTLSOrAnInMemoryLink(t *testing.T) {
	t.Parallel()
	wantNoFailure := func(t *testing.T, client *redis.Client, closeConnections func()) {
		lock := newManager(t, patient, client).NewLock("k", redlock.WithAttempts(1))
		for range 3 {
			must.Succeed(t, lock.TryLock(t.Context()))
			closeConnections()
			must.Succeed(t, lock.Unlock(t.Context()))
			closeConnections()
		}
	}
	t.Run("TLS", func(t *testing.T) {
		server := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
		client := newClient(t, server.Addr(), func(o *redis.Options) { o.TLSConfig = server.TLS() })
		wantNoFailure(t, client, func() {
			must.Succeed(t, server.Client().ClientKillByFilter(t.Context(), "TYPE", "normal").Err())
		})
	})
	t.Run("link", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, _ := bubble.Redis(t)
			link := bubble.NewLink(server)
			wantNoFailure(t, link.Client(t), link.Break)
		})
	})
}
