package connect

import (
	"net"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// connected returns the tracker of a client that has a connection to addr.
func connected(t *testing.T, addr string) *tracker {
	t.Helper()
	c := &Config{Addresses: []string{addr}}
	addresses, err := c.addresses()
	must.Succeed(t, err)
	s, err := c.openSecrets()
	must.Succeed(t, err)
	client, f, err := c.newClient(addresses[0], s)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = client.Close() })
	must.Succeed(t, client.Ping(t.Context()).Err())
	return f
}

func TestClosingTheManagerAndTheClientsLeavesNoGoroutine(t *testing.T) {
	addr := redistest.Start(t).Addr()
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	conn, err := To(addr)
	must.Succeed(t, err)
	must.Succeed(t, conn.Manager.Close())
	must.Succeed(t, conn.Nodes[0].Client.Close())
}

func TestAddressThatLeadsToAnotherPrimaryHasMoved(t *testing.T) {
	old := redistest.Start(t)
	host, port, _ := net.SplitHostPort(old.Addr())
	full := redistest.Start(t)
	must.Succeed(t, full.Client().ConfigSet(t.Context(), "maxclients", "1").Err())
	nobody, err := redistest.FreeAddr(t)
	must.Succeed(t, err)
	for name, c := range map[string]struct {
		addr string
		want bool
	}{
		"the same server":  {old.Addr(), false},
		"another primary":  {redistest.Start(t).Addr(), true},
		"a replica":        {redistest.Start(t, redistest.WithArgs("--replicaof", host, port)).Addr(), false},
		"another password": {redistest.Start(t, redistest.WithArgs("--requirepass", "other")).Addr(), false},
		"a full server":    {full.Addr(), false},
		"no server":        {nobody, false},
	} {
		f := connected(t, old.Addr())
		f.options.Addr = c.addr // for new connections of the tracker
		if got := hasMoved(t, f); got != c.want {
			t.Errorf("%s: it has moved: %v, want %v", name, got, c.want)
		}
	}
}

func hasMoved(t *testing.T, f *tracker) bool { return len(f.findStale(t.Context())) > 0 }

func TestEitherIDTellsAMove(t *testing.T) {
	servers := redistest.StartN(t, 2)
	for name, c := range map[string]struct {
		traits redistest.Traits
		want   bool
	}{
		"Dragonfly":  {redistest.Dragonfly, true},
		"Garnet":     {redistest.Garnet, true},
		"Serverless": {redistest.Serverless, false},
	} {
		f := connected(t, redistest.NewService(t, servers[0], c.traits).Addr())
		if hasMoved(t, f) {
			t.Errorf("%s: it has moved, and the server is the same", name)
		}
		f.options.Addr = redistest.NewService(t, servers[1], c.traits).Addr()
		if got := hasMoved(t, f); got != c.want {
			t.Errorf("%s: it has moved: %v, want %v", name, got, c.want)
		}
	}
}

// Name servers with different caches can lead to the old and the new server in turn.
func TestEveryConnectionLeavesTheOldServer(t *testing.T) {
	servers := redistest.StartN(t, 2)
	old, current := servers[0], servers[1]
	for name, reached := range map[string][]*redistest.Server{
		"a command has found the new one": {old, current},
		"the name goes back and forth":    {current, old, current},
	} {
		address := redistest.NewProxy(t, reached[0].Addr())
		f := connected(t, address.Addr())
		var toOld []*redis.Conn
		for _, s := range reached {
			address.Retarget(s.Addr())
			conn := f.client.Conn() // it keeps its connection from the pool, as a subscription does
			must.Succeed(t, conn.Ping(t.Context()).Err())
			if s == old {
				toOld = append(toOld, conn)
			}
		}
		if len(f.pacer.wanted) == 0 {
			t.Errorf("%s: no check is requested", name)
		}
		f.check(t.Context())
		for _, conn := range toOld {
			if conn.Ping(t.Context()).Err() == nil {
				t.Errorf("%s: a connection to the old server is open", name)
			}
		}
		if hasMoved(t, f) {
			t.Errorf("%s: it has moved again", name)
		}
	}
}

func TestRestartIsNoMove(t *testing.T) {
	s := redistest.Start(t)
	f := connected(t, s.Addr())
	s.Restart()
	must.Succeed(t, f.client.Ping(t.Context()).Err())
	if hasMoved(t, f) {
		t.Error("it leaves the server that it has just connected to")
	}
}

func TestRightToInfoCountsWithoutANewConnection(t *testing.T) {
	s := redistest.Start(t)
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "default", "-info").Err())
	f := connected(t, s.Addr())
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "default", "+info").Err())
	f.refusedAt.Store(new(time.Time)) // long ago
	if f.options.Addr = redistest.Start(t).Addr(); !hasMoved(t, f) {
		t.Error("it has not moved")
	}
}

func TestWithoutInfoOnlyTheIPTellsAMove(t *testing.T) {
	s := redistest.Start(t)
	must.Succeed(t, s.Client().ACLSetUser(t.Context(), "default", "-info").Err())
	_, port, _ := net.SplitHostPort(s.Addr())
	f := connected(t, net.JoinHostPort("localhost", port))
	if hasMoved(t, f) {
		t.Error("it has moved, and the IP is the same")
	}
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skip("this system has only one loopback address")
	}
	defer listener.Close()
	conn, err := f.dial(t.Context(), "tcp", listener.Addr().String())
	must.Succeed(t, err)
	defer conn.Close()
	if !hasMoved(t, f) {
		t.Error("it has not moved, and the host has lost the IP of a connection")
	}
}

func TestRoleSlaveInHelloIsNoPrimary(t *testing.T) {
	for role, want := range map[string]bool{"master": true, "replica": false, "slave": false} {
		s := miniredis.RunT(t)
		s.Server().SetPreHook(func(peer *server.Peer, command string, _ ...string) bool {
			if command == "HELLO" { // Kvrocks says "slave".
				peer.WriteStrings([]string{"role", role})
			}
			return command == "HELLO"
		})
		client := redis.NewClient(&redis.Options{Addr: s.Addr()})
		if got := isPrimary(t.Context(), client); got != want {
			t.Errorf("the role %s is that of a primary: %t, want %t", role, got, want)
		}
		must.Succeed(t, client.Close())
	}
}

func TestAddressTTLIsForOneServer(t *testing.T) {
	config := Config{Addresses: []string{"127.0.0.1:1"}, Manager: redlock.Config{AddressTTL: time.Second}}
	c, err := Open(config)
	must.Succeed(t, err)
	must.Succeed(t, c.Close())
	config.Addresses = []string{"redis-cluster://127.0.0.1:1"}
	const want = "connect.Config.Manager.AddressTTL is 1s, and 127.0.0.1:1 is not a single server: " +
		"remove the setting; `redlock doctor` prints the flags for Sentinel or a Cluster"
	if _, err := Open(config); err == nil || err.Error() != want {
		t.Errorf("the error is %v", err)
	}
}
