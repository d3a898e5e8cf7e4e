// Package memredis runs a Redis in this process, for demos and tests.
package memredis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// Listen starts a server on a free port of the loopback interface.
func Listen() (*miniredis.Miniredis, error) {
	server := miniredis.NewMiniRedis()
	server.ClockTTL(true) // TTLs run by the clock, as in a real Redis
	var err error
	allowSHA1(func() { err = server.Start() })
	if err != nil {
		return nil, fmt.Errorf("starting the embedded Redis: %w", err)
	}
	GiveID(server)
	return server, nil
}

// GiveID lets a running server answer INFO with an ID, which miniredis lacks. Candidates warn of a server without one.
func GiveID(s *miniredis.Miniredis) {
	SetInfo(s, fmt.Sprintf("run_id:%x", rand.Uint64()))
}

// SetInfo lets a running server answer INFO with these lines. It replaces the server's pre-hook.
func SetInfo(s *miniredis.Miniredis, lines ...string) {
	info := strings.Join(lines, "\r\n") + "\r\n"
	s.Server().SetPreHook(func(p *miniserver.Peer, command string, _ ...string) bool {
		if command == "INFO" {
			p.WriteBulk(info)
		}
		return command == "INFO"
	})
}

// allowSHA1 calls f. Redis knows scripts by SHA-1, which is no cryptography, but which strict FIPS mode forbids.
var allowSHA1 = func(f func()) { f() }

// Start starts a server without a port: connect with a Link. It also works in a testing/synctest bubble.
func Start() (*miniredis.Miniredis, error) {
	server := miniredis.NewMiniRedis()
	server.ClockTTL(true)
	first, err := server.Dial()
	if err != nil {
		return nil, err
	}
	return server, first.Close()
}

// Options are the options of a client that uses dial. It has no background activity, and looks no name up, which a bubble forbids.
func Options(dial func(ctx context.Context) (net.Conn, error)) *redis.Options {
	return &redis.Options{
		Dialer:                   func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled, EndpointType: maintnotifications.EndpointTypeNone},
		DisableIdentity:          true,
		PoolSize:                 1000, // nobody waits for a turn: the timers for that are shared between bubbles
	}
}
