// Package bubble provides Redis in virtual time: a miniredis in a testing/synctest bubble. Its TTLs use the bubble's clock, and
// its connections are pipes in memory.
package bubble

import (
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	lua "github.com/yuin/gopher-lua"

	"github.com/ndyakov/go-redlock/internal/memredis"
)

// miniredis allocates these stacks for each call of a script. Their default is 100 KiB.
func init() { lua.RegistrySize, lua.CallStackSize = 256, 16 }

// Redis starts a server in the current bubble, and returns it with a function that returns clients. All are closed when the test
// ends.
//
// A closed server is back, with its data, at the next connection. To keep it away, use your own dialer: see Options.
func Redis(t testing.TB) (server *miniredis.Miniredis, client func() *redis.Client) {
	t.Helper()
	server, err := memredis.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	return server, func() *redis.Client {
		// A link has buffers, as TCP has. On a bare pipe a subscriber and the server can block each other.
		c := redis.NewClient(Options(NewLink(server).Dial))
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
}

// Options are the options of a client that uses dial, and has no background activity.
var Options = memredis.Options

// Direction of traffic over a link.
type Direction = memredis.Direction

const (
	ToServer = memredis.ToServer
	ToClient = memredis.ToClient
	Both     = memredis.Both
)

// Link is the network between one process and a server.
type Link struct{ *memredis.Link }

// NewLink returns a working link to server.
func NewLink(server *miniredis.Miniredis) *Link { return &Link{memredis.NewLink(server)} }

// Client returns a client that connects over the link. It is closed when the test ends.
func (l *Link) Client(t testing.TB, change ...func(*redis.Options)) *redis.Client {
	o := Options(l.Dial)
	for _, f := range change {
		f(o)
	}
	c := redis.NewClient(o)
	t.Cleanup(func() {
		_ = c.Close()
		l.Mend()
		time.Sleep(2 * time.Second) // a client that cannot connect looks every second whether it is closed
	})
	return c
}
