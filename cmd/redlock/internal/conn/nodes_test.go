package conn

import (
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// TestNotesAreDeletedOnlyAfterAChange counts the commands that a user without the right to write notes is refused.
func TestNotesAreDeletedOnlyAfterAChange(t *testing.T) {
	f := flagsFor(time.Minute)
	servers := redistest.StartN(t, 3)
	for _, s := range servers {
		f.config.Addresses = append(f.config.Addresses, s.Addr())
	}
	c, err := f.Open(t.Context(), logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	deletions := func() string {
		stats := c.Nodes[0].Client.Info(t.Context(), "commandstats").Val()
		_, after, _ := strings.Cut(stats, "cmdstat_del:calls=")
		calls, _, _ := strings.Cut(after, ",")
		return calls
	}
	c.NodeStates(t.Context())
	c.NodeStates(t.Context())
	if n := deletions(); n != "3" {
		t.Errorf("%s notes are deleted, want 3: one for each node", n)
	}
	servers[2].Kill()
	c.NodeStates(t.Context())
	servers[2].Restart()
	c.NodeStates(t.Context())
	if n := c.Nodes[0].Client.Exists(t.Context(), notePrefix+servers[2].Addr()).Val(); n != 0 {
		t.Error("the note of a node that has returned is left")
	}
	c.NodeStates(t.Context())
	if n := deletions(); n != "8" { // 2 when it fell silent, 3 when it returned
		t.Errorf("%s notes are deleted, want 8", n)
	}
}

func TestClientsWaitAsLongAsTheTimeout(t *testing.T) {
	f := flagsFor(10*time.Second, "localhost")
	c, err := f.OpenWithoutPing(logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if o := c.Nodes[0].Client.(*redis.Client).Options(); o.ReadTimeout != 10*time.Second || o.DialTimeout < 10*time.Second {
		t.Errorf("a client waits %v for an answer, and %v for a connection", o.ReadTimeout, o.DialTimeout)
	}
}

func flagsFor(timeout time.Duration, addresses ...string) Flags {
	return Flags{config: connect.Config{Addresses: addresses, Manager: redlock.Config{OperationTimeout: timeout}}}
}

func TestMain(m *testing.M) {
	redistest.DisableDNS()
	goleak.VerifyTestMain(m)
}
