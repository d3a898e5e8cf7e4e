// Package bubble provides Redis in virtual time: a miniredis in a testing/synctest bubble. Its TTLs use the bubble's clock, and
// its connections are pipes in memory.
package bubble

import (
	"context"
	"net"
	"testing"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	lua "github.com/yuin/gopher-lua"
)

// miniredis allocates these stacks for each call of a script. Their default is 100 KiB.
func init() { lua.RegistrySize, lua.CallStackSize = 256, 16 }

// Redis starts a server in the current bubble, and returns it with a function that returns clients. All are closed when the test
// ends.
//
// A closed server is back, with its data, at the next connection. To keep it away, use your own dialer: see Options.
func Redis(t testing.TB) (server *miniredis.Miniredis, client func() *redis.Client) {
	t.Helper()
	server = miniredis.NewMiniRedis()
	server.ClockTTL(true)
	first, err := server.Dial() // starts it, so that a hook can be set on Server before a client connects
	if err != nil {
		t.Fatal(err)
	}
	_ = first.Close()
	t.Cleanup(server.Close)
	return server, func() *redis.Client {
		c := redis.NewClient(Options(func(context.Context) (net.Conn, error) { return server.Dial() }))
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
}

// Options are the options of a client that uses dial, and has no background activity.
func Options(dial func(ctx context.Context) (net.Conn, error)) *redis.Options {
	return &redis.Options{
		Dialer:                   func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
		DisableIdentity:          true,
		PoolSize:                 1000, // nobody waits for a turn: the timers for that are shared between bubbles
	}
}
