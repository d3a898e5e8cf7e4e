//go:build servers

package servers

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// The proxy leads new connections to the server that a Sentinel names, and leaves the others open.
const (
	haproxyFrontend = `global
  maxconn 200
defaults
  mode tcp
  timeout connect 10s
  timeout check 10s
  timeout client 6m
  timeout server 6m
frontend redis
  bind %s
  use_backend replica if { nbsrv(primary) eq 0 }
  default_backend primary
`
	haproxyBackend = `backend %s
  option tcp-check
  tcp-check connect addr %s
  tcp-check send "SENTINEL get-master-addr-by-name %s\r\n"
  tcp-check expect min-recv 1 string %s
  server redis %s check inter 200ms rise 1 fall 2
`
)

// startHAProxy returns the address of an HAProxy in front of d.
func startHAProxy(t *testing.T, d *redistest.Sentinel) string {
	t.Helper()
	addr, err := redistest.FreeAddr(t)
	if err != nil {
		t.Fatal(err)
	}
	config := fmt.Appendf(nil, haproxyFrontend, addr)
	for name, s := range map[string]*redistest.Server{"primary": d.Primary(), "replica": d.Replica()} {
		_, port, _ := net.SplitHostPort(s.Addr())
		config = fmt.Appendf(config, haproxyBackend, name, d.Addrs()[0], d.Name(), port, s.Addr())
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("haproxy", "-db", "-f", file)
	cmd.Stderr = t.Output()
	process.StartFor(t, cmd)
	return addr
}

func TestTermOutlivesAFailoverBehindHAProxy(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("haproxy"); err != nil {
		t.Skip("haproxy is not on the PATH: hack/test-servers.sh installs it")
	}
	d := redistest.StartSentinel(t)
	primary, replica, addr := d.Primary(), d.Replica(), startHAProxy(t, d)
	c := newContest(t, func(t *testing.T) []redlock.Node {
		client := redis.NewClient(&redis.Options{Addr: addr})
		t.Cleanup(func() { _ = client.Close() })
		awaitAnswer(t, client)
		fillPools(t, client)
		return []redlock.Node{client}
	}, "HAProxy: failover on request", byElector, redistest.Key(t), roomy)
	awaitReplicated(t, primary)
	// Sentinel would make it a replica after some ten seconds and close its connections, which would hide a client that stays.
	if err := primary.Client().ACLSetUser(t.Context(), "default", "-slaveof", "-replicaof").Err(); err != nil {
		t.Fatal(err)
	}
	if err := primary.Client().ConfigSet(t.Context(), "min-replicas-to-write", "1").Err(); err != nil {
		t.Fatal(err)
	}
	failed := time.Now()
	d.Failover()
	c.awaitRenewal(replica, findsWithin+roomy.retry)
	c.wantTerms(1, failed)
}
