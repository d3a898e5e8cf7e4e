package sidecar

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// The lease lasts an hour, so only a release lets the next sidecar lead. TestNextLeaderBeginsAfterTheWorkIsDone shows how soon.
func TestSidecarsHandOverOnARealNetwork(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	old := startOnNetwork(t, addr, name, "a")
	oldEvents := old.follow()
	leading := func(e event) bool { return e.name == "leading" }
	oldEvents.await(leading)
	next := startOnNetwork(t, addr, name, "b")
	nextEvents := next.follow()
	nextEvents.await(func(e event) bool { return e.data.Name == "a" })

	for range 2 {
		time.Sleep(2 * retryPeriod) // the candidate that has stepped down takes part again after one
		if code, body := old.do("POST", "/step-down"); code != http.StatusAccepted {
			t.Fatalf("POST /step-down answers %d %s", code, body)
		}
		if code, body := old.do("POST", "/done"); code != http.StatusNoContent {
			t.Fatalf("POST /done answers %d %s", code, body)
		}
		nextEvents.await(leading)
		old, next, oldEvents, nextEvents = next, old, nextEvents, oldEvents
	}
}

// retryPeriod is also the time that the next leader has before the old one takes part again.
const retryPeriod = time.Second

func startOnNetwork(t *testing.T, redisAddr, name, identity string) *replica {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	rdb := redis.NewClient(&redis.Options{Addr: redisAddr})
	t.Cleanup(func() { _ = rdb.Close() })
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, l.Addr().String())
	}
	return run(t, rdb, l, dial, identity, func(c *Config) {
		c.Election.Name = name
		c.Election.LeaseDuration, c.DoneTimeout = time.Hour, time.Hour
		c.Election.RetryPeriod = retryPeriod
	})
}
