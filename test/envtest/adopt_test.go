//go:build envtest

package envtest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// operator is a replica of testdata/operator.
type operator struct {
	*child
	t *testing.T
}

// find returns the first group of pattern in the log, or "".
func (o operator) find(pattern string) string {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(o.Log()); m != nil {
		return m[1]
	}
	return ""
}

func (o operator) await(pattern string) string {
	o.t.Helper()
	wait.For(o.t, "the log has "+pattern, func() bool { return o.find(pattern) != "" })
	return o.find(pattern)
}

func (o operator) isReady() bool {
	r, err := http.Get("http://" + o.await(`"health probe".* addr="(.*?)"`) + "/readyz")
	if err != nil {
		return false
	}
	defer http.DefaultClient.CloseIdleConnections()
	defer r.Body.Close()
	return r.StatusCode == http.StatusOK
}

const reconciling = `"Reconciling".* epoch=(\d+)`

// replace ends the leader o, which next must have followed so far, and returns the epoch of next.
func (o operator) replace(next operator) uint64 {
	o.t.Helper()
	wait.For(o.t, "the new replica is ready", next.isReady)
	time.Sleep(5 * time.Second)
	if next.find(reconciling) != "" {
		o.t.Fatal("two replicas reconcile")
	}
	checkRefused(o.t, o.Signal(syscall.SIGTERM), "")
	epoch, _ := strconv.ParseUint(next.await(reconciling), 10, 64)
	return epoch
}

// All durations and settings are the defaults.
func TestOperatorAdoptsTheLibrary(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.Command("bash", "testdata/adopt.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Parallel() // not before: the compiler would disturb the others
	api, namespace := newNamespace(t)
	checkRefused(t, api.Create(t.Context(), fencedObject(namespace, "cm", "")), "")
	start := func(flags ...string) operator {
		cmd := exec.Command(filepath.Join(dir, "adopted"), append(flags, "--leader-elect", "--namespace", namespace, "--kubeconfig", apiServer.Path)...)
		return operator{startChild(t, fmt.Sprint("the operator with ", flags), cmd), t}
	}
	server, secret := redistest.Start(t), filepath.Join(dir, "password")
	rotate := func(password string) {
		checkRefused(t, errors.Join(os.WriteFile(secret, []byte(password+"\n"), 0o600),
			server.Client().Do(t.Context(), "ACL", "SETUSER", "elector", "on", "resetpass", ">"+password, "~*", "&*", "+@all").Err(),
			server.Client().ClientKillByFilter(t.Context(), "USER", "elector").Err()), "")
	}
	rotate("first")
	address, password, andLease := "--leader-elect-redis=redis://elector@"+server.Addr(), "--leader-elect-redis-password-file="+secret, "--leader-elect-redis-and-lease"

	onLease := start()
	onLease.await(`(Electing with a Kubernetes Lease)`)
	onLease.await(reconciling)
	bad := start("--leader-elect-redis=redis://elector:tulip@"+server.Addr(), andLease)
	bad.await(`Not ready.*(WRONGPASS)`)

	onBoth := start(address, password, andLease)
	first := onLease.replace(onBoth)
	a := start(address, password)
	second := onBoth.replace(a)
	b := start(address, password)
	rotate("second")
	time.Sleep(12 * time.Second) // with the wait of replace, longer than the lease
	third := a.replace(b)
	back := start(address, password, andLease)
	if fourth := b.replace(back); first < 1e15 || second <= first || third <= second || fourth <= third {
		t.Errorf("the epochs are %d, %d, %d, %d", first, second, third, fourth)
	}
	if bad.isReady() || bad.find(reconciling) != "" || bad.find("(tulip)") != "" {
		t.Error("the replica with a wrong password is ready, works, or logs it")
	}
	follower := start(address, password)
	wait.For(t, "the follower is ready", follower.isReady)
	server.Kill()
	time.Sleep(3 * time.Second)
	if !follower.isReady() {
		t.Error("an outage of Redis takes a replica out of service")
	}
}
