package sidecar

import (
	"context"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// TestHandoverBetweenSidecarsTakesMilliseconds measures the time from the report that the work of the old leader is done to
// the event that starts the work of the next. On an idle machine half of the handovers take less than 2 ms.
func TestHandoverBetweenSidecarsTakesMilliseconds(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	old := startOnNetwork(t, addr, name, "a")
	oldEvents := old.follow()
	leading := func(e event) bool { return e.name == "leading" }
	oldEvents.await(leading)
	next := startOnNetwork(t, addr, name, "b")
	nextEvents := next.follow()
	nextEvents.await(func(e event) bool { return e.data.Name == "a" })

	var took []time.Duration
	for range 5 {
		time.Sleep(2 * retryPeriod) // the candidate that has stepped down takes part again after one
		if code, body := old.do("POST", "/step-down"); code != http.StatusAccepted {
			t.Fatalf("POST /step-down answers %d %s", code, body)
		}
		done := time.Now()
		if code, body := old.do("POST", "/done"); code != http.StatusNoContent {
			t.Fatalf("POST /done answers %d %s", code, body)
		}
		took = append(took, nextEvents.await(leading).at.Sub(done))
		old, next, oldEvents, nextEvents = next, old, nextEvents, oldEvents
	}
	slices.Sort(took)
	median := took[len(took)/2]
	t.Logf("from done to the event of the next leader: p50 %v, longest %v", median, took[len(took)-1])
	if median > 250*time.Millisecond { // on a busy machine
		t.Errorf("half of the handovers took longer than %v", median)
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
		c.Election.RetryPeriod = retryPeriod
	})
}
