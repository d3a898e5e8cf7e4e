//go:build servers && kvrocks

package servers

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// startKvrocks starts the program that KVROCKS_SERVER names, and returns its address.
func startKvrocks(t *testing.T) string {
	address, err := redistest.FreeAddr(t)
	if err != nil {
		t.Fatal(err)
	}
	host, port, _ := net.SplitHostPort(address)
	dir := t.TempDir()
	program := os.Getenv("KVROCKS_SERVER")
	if program == "" {
		t.Fatal("KVROCKS_SERVER must name a Kvrocks")
	}
	process.StartFor(t, exec.Command(program, "--bind", host, "--port", port, "--dir", dir, "--pidfile", filepath.Join(dir, "pid")))
	m := open(t, address, seedConfig)
	wait.ForSuccess(t, "Kvrocks answers", func() error { return m.Probe(t.Context(), "probe", "") })
	t.Logf("started Kvrocks at %s", address)
	return address
}

func TestKvrocksReplicaBehindTheAddressIsFoundByDoctor(t *testing.T) {
	primary, replica := startKvrocks(t), startKvrocks(t)
	host, port, _ := net.SplitHostPort(primary)
	toPrimary := redis.NewClient(&redis.Options{Addr: primary})
	defer toPrimary.Close()
	toReplica := redis.NewClient(&redis.Options{Addr: replica})
	defer toReplica.Close()
	must.Succeed(t, toReplica.Do(t.Context(), "SLAVEOF", host, port).Err())
	wait.For(t, "the replica connects", func() bool {
		return strings.Contains(toPrimary.Info(t.Context()).Val(), "connected_slaves:1")
	})
	service := redistest.NewProxy(t, primary)
	service.Retarget(primary, replica)
	doctor := exec.CommandContext(t.Context(), commandPath, "doctor", "--redis", service.Addr(), "--timeout", "1m")
	if out, err := doctor.CombinedOutput(); !strings.Contains(string(out), "also to replicas") {
		t.Errorf("doctor says (%v):\n%s", err, out)
	}
}

func TestKvrocksRunsElectionsAndJobs(t *testing.T) {
	address := startKvrocks(t)
	job := newTicker(t, at(address), 2*time.Second, slack).start(redlock.Config{})
	f := newField(t, at(address), defaults, redlock.Config{}, allKinds...).start()
	begin := time.Now()
	job.awaitRuns(3)
	f.wantKept(begin, 0)
}

// It calls itself Redis 4.0.0.
func TestKvrocksPassesVerifyAndDoctor(t *testing.T) {
	address := startKvrocks(t)
	if err := open(t, address, seedConfig).Verify(t.Context()); err != nil {
		t.Error(err)
	}
	out, err := exec.CommandContext(t.Context(), commandPath, "doctor", "job", "--redis", address, "--timeout", "1m").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "cannot tell this server from its replica") || strings.Contains(string(out), "+info") {
		t.Errorf("doctor says (%v):\n%s", err, out)
	}
}
