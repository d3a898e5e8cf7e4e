package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/wire"
)

func TestIdleConnectionsToAFormerPrimaryAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, newClient := bubble.Redis(t)
		client := newClient()
		must.Succeed(t, client.Ping(t.Context()).Err())
		// Newer versions of go-redis send pipelines over another pool.
		_, err := client.Pipelined(t.Context(), func(p redis.Pipeliner) error { return p.Ping(t.Context()).Err() })
		must.Succeed(t, err)
		n, _ := newNode(t, client, time.Second)

		server.SetError("NOREPLICAS Not enough good replicas to write.") // After READONLY, go-redis would close a connection by itself.
		if _, err := run(n, &Command{Ctx: t.Context(), args: []wire.Arg{"INCR", "key"}}); !isDemoted(err) {
			t.Fatalf("the command returns %v", err)
		}
		synctest.Wait()
		if open := server.CurrentConnectionCount(); open != 0 {
			t.Errorf("%d connections are still open", open)
		}
	})
}
