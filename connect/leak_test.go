package connect

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

var withUserAnn = redistest.WithArgs("--user", "ann", "on", ">secret", "~*", "&*", "+@all")

// deployment is a Redis with the user ann. A fault of its servers stops every lock.
type deployment struct {
	config  Config
	address string
	servers []*redistest.Server
}

func startServers(t *testing.T, n int, c Config, options ...redistest.Option) deployment {
	d := deployment{config: c, servers: redistest.StartN(t, n, append(options, withUserAnn)...)}
	for _, s := range d.servers {
		d.address += s.Addr() + " "
	}
	return d
}

var deployments = map[string]func(t *testing.T) deployment{
	"one server": func(t *testing.T) deployment { return startServers(t, 1, Config{}) },
	"Redlock":    func(t *testing.T) deployment { return startServers(t, 3, Config{}) },
	"AddressTTL": func(t *testing.T) deployment {
		return startServers(t, 1, Config{Manager: redlock.Config{AddressTTL: time.Second}})
	},
	"TLS": func(t *testing.T) deployment {
		var c Config
		certificates := redistest.NewCertificates(t)
		c.CAFile, c.CertFile, c.KeyFile = certificates.ClientFiles()
		return startServers(t, 1, c, redistest.WithTLS(certificates))
	},
	"Cluster": func(t *testing.T) deployment {
		s := redistest.StartClusterOfOne(t, withUserAnn)
		return deployment{address: "redis-cluster://" + s.Addr(), servers: []*redistest.Server{s}}
	},
	"Sentinel": func(t *testing.T) deployment {
		d := redistest.StartSentinel(t, withUserAnn)
		d.Sentinels()[1].Kill() // One Sentinel cannot fail over.
		d.Sentinels()[2].Kill()
		return deployment{address: "redis-sentinel://" + d.Addrs()[0] + "?master_name=" + d.Name(), servers: d.Servers()[:1]}
	},
}

// openWatched returns a Connection, and a function that counts its open sockets. The garbage collector cannot close them.
func openWatched(t *testing.T, c Config, address string) (_ *Connection, sockets func() int) {
	conn, tenant := open(t, c, address), leftover.NewTenant()
	tenant.KeepsSockets = true
	for _, n := range conn.Nodes {
		tenant.Watch(n.Client)
	}
	return conn, func() int { return tenant.Usage().Files }
}

// promptly is far less than the idle limit of a socket, which would close it in any case.
const promptly = 15 * time.Second

// failOften makes many calls that must fail with one of these texts, and checks that few of them reach the server.
func failOften(t *testing.T, conn *Connection, s *redistest.Server, texts ...string) {
	t.Helper()
	before, begin := s.Dials(), time.Now()
	if len(conn.Nodes) > 1 {
		// A lock waits only for a majority, so the slowest node could get many connections before
		// its first refusals start the throttle.
		for _, node := range conn.Nodes {
			for range freeRefusals {
				_ = node.Client.Ping(t.Context())
			}
		}
	}
	for range 60 {
		err := tryLock(t, conn)
		if err == nil || !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) }) {
			t.Fatalf("the error is %v, want one with %q", err, texts)
		}
	}
	// The limit leaves room for the checks of the address, and for Sentinels that connect too.
	if dials, took := s.Dials()-before, time.Since(begin); dials > 15+int(8*took.Seconds()) {
		t.Errorf("the server has got %d connections in %v", dials, took)
	}
}

func TestLoginsThatTimeOutLeaveNoSocket(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"hello", "select", "info"} {
		p := redistest.NewProxy(t, redistest.Start(t).Addr())
		p.HoldMatching(redistest.ToServer, step)
		conn, sockets := openWatched(t, Config{}, "redis://"+p.Addr()+"/1")
		for range 5 {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			err := conn.Nodes[0].Client.Ping(ctx).Err()
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: the error is %v, want a timeout", step, err)
			}
		}
		// The pool keeps a connection whose dial has outlasted its call.
		wait.Within(t, promptly, "only the pool has sockets after "+step, func() bool {
			return sockets() <= int(conn.Nodes[0].Client.PoolStats().IdleConns)
		})
	}
}

func TestOtherFailedLoginsAreExplainedAndLeaveNoSocket(t *testing.T) {
	t.Parallel()
	full, guarded := redistest.Start(t), redistest.Start(t, redistest.WithArgs("--requirepass", "secret"))
	full.Fill()
	withoutAuth := redistest.Start(t, redistest.WithArgs("--rename-command", "HELLO", "x", "--rename-command", "AUTH", "y"))
	for _, c := range []struct {
		server             *redistest.Server
		password, db, text string
	}{
		{full, "", "0", "max"},
		{guarded, "secret", "99", "DB index is out of range"},
		{withoutAuth, "secret", "0", "unknown command auth"},
	} {
		conn, sockets := openWatched(t, Config{Password: c.password}, "redis://"+c.server.Addr()+"/"+c.db)
		failOften(t, conn, c.server, c.text)
		if err := tryLock(t, conn); strings.Contains(err.Error(), "secret") {
			t.Errorf("the error has the password: %v", err)
		}
		wait.Within(t, promptly, "all sockets are closed", func() bool { return sockets() == 0 })
	}
}

func TestWebServerLeavesNoSocket(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	conn, sockets := openWatched(t, Config{}, web.Listener.Addr().String())
	if tryLock(t, conn) == nil {
		t.Error("a web server has granted a lock")
	}
	wait.Within(t, promptly, "all sockets are closed", func() bool { return sockets() == 0 })
}

func TestNewPasswordIsTriedAtOnce(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, withUserAnn)
	c := Config{User: "ann", PasswordFile: write(t, "old")}
	conn := open(t, c, s.Addr())
	failOften(t, conn, s, "WRONGPASS")
	must.Succeed(t, os.WriteFile(c.PasswordFile, []byte("secret"), 0o600))
	must.Succeed(t, tryLock(t, conn))
}

func TestCredentialsThatFailOpenFewConnections(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, withUserAnn)
	var hasToken atomic.Bool
	conn := open(t, Config{Credentials: func(context.Context) (string, string, error) {
		if !hasToken.Load() {
			return "", "", errors.New("no token")
		}
		return "ann", "secret", nil
	}}, s.Addr())
	failOften(t, conn, s, "no token")
	hasToken.Store(true)
	must.Succeed(t, tryLock(t, conn))
}
