package redislog

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"
)

func TestFailedDialOfARealClientCountsAsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines atomic.Int32
		SendTo(funcr.New(func(string, string) { lines.Add(1) }, funcr.Options{Verbosity: 1}), true)
		client := redis.NewClient(&redis.Options{
			Addr:   "127.0.0.1:1", // go-redis would look up a name, which a bubble forbids.
			Dialer: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") },
		})
		for range 3 {
			_ = client.Ping(t.Context())
		}
		_ = client.Close()
		time.Sleep(2 * time.Second) // go-redis looks only once a second whether a client is closed.
		if n := lines.Load(); n != 1 {
			t.Errorf("three commands have given %d lines, want 1", n)
		}
	})
}

func TestOutageThatTheElectionReportsGetsOneLineAMinute(t *testing.T) {
	for reportsOutages, want := range map[bool]int{true: 2, false: 180} {
		synctest.Test(t, func(t *testing.T) {
			lines := 0
			SendTo(funcr.New(func(string, string) { lines++ }, funcr.Options{Verbosity: 10}), reportsOutages)
			for range 180 {
				redisLogger{}.Printf(t.Context(), "redis: connection pool: failed to dial after %d attempts", 5)
				time.Sleep(time.Second / 2)
			}
			if lines != want {
				t.Errorf("90s have given %d lines, want %d", lines, want)
			}
		})
	}
}
