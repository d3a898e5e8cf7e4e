package main

import (
	"bytes"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/hack/bench/servers"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestRedisEndsWithClose(t *testing.T) {
	r, err := servers.StartStore(t.Context(), servers.PlainRedis)
	must.Succeed(t, err)
	r.Close()
	if c, err := net.Dial("tcp", r.Addr); err == nil {
		_ = c.Close()
		t.Error("the server still accepts connections")
	}
}

func TestLinkTakesARoundTrip(t *testing.T) {
	const roundTrip = 40 * time.Millisecond
	link := start(t, servers.DistantRedis(roundTrip))
	client := redis.NewClient(&redis.Options{Addr: link.Addr})
	t.Cleanup(func() { must.Succeed(t, client.Close()) })
	must.Succeed(t, client.Ping(t.Context()).Err())

	for range 3 {
		begin := time.Now()
		must.Succeed(t, client.Ping(t.Context()).Err())
		if took := time.Since(begin); took < roundTrip {
			t.Errorf("a round trip took %v, want at least %v", took, roundTrip)
		}
	}
	// 1000 commands in one pipeline are a round trip, not a thousand.
	begin := time.Now()
	_, err := client.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for range 1000 {
			p.Echo(t.Context(), string(bytes.Repeat([]byte("x"), 1000)))
		}
		return nil
	})
	must.Succeed(t, err)
	if took := time.Since(begin); took > 50*roundTrip {
		t.Errorf("a pipeline took %v", took)
	}
}
