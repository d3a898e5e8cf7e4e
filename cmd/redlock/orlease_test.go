//go:build linux || darwin

package main

import (
	"strings"
	"testing"
	"time"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// leadWithOrLease begins a term of shop/operator-eu, whose Kubernetes Lease is shop/operator. It lasts for an hour without a renewal.
func leadWithOrLease(t *testing.T, s *redistest.Server) {
	leases, err := connect.Open(connect.Config{Addresses: []string{s.Addr()}, Manager: redlock.Config{OperationTimeout: 20 * time.Second}})
	must.Succeed(t, err)
	t.Cleanup(func() { _ = leases.Close() })
	lock, err := resourcelock.New(resourcelock.Config{
		Manager: leases.Manager, Namespace: "shop", Name: "operator-eu", Identity: "pod-1", LeaseDuration: time.Hour, RetryPeriod: time.Minute,
		OrLease: &resourcelock.Lease{Client: &leaseserver.Client{Server: new(leaseserver.Server)}, Name: "operator"},
	})
	must.Succeed(t, err)
	_, _, err = lock.Get(t.Context())
	must.Succeed(t, err)
	must.Succeed(t, lock.Update(t.Context(), rl.LeaderElectionRecord{HolderIdentity: "pod-1"}))
	t.Cleanup(func() { lock.RecordEvent("stopped leading") })
}

func TestCommandsSayThatTheLeaseDecidesWhenRedisHasNoCopy(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	leadWithOrLease(t, s)
	s.Client().Del(t.Context(), "{shop/operator-eu}:lease")
	const hint = "kubectl get lease -n shop operator"
	for command, want := range map[string]struct {
		code int
		text string
	}{
		"status":                     {0, hint + "\n"},
		"status operator-eu":         {0, hint + "\n"},
		"status operator-eu -ojson":  {0, `"kubernetesLease"`},
		"history operator-eu":        {0, "left Redis"},
		"history operator-eu -owide": {0, hint + "\n"},
		"step-down operator-eu":      {exit.Failure, hint},
	} {
		code, stdout, stderr := runLine(t, append(strings.Fields(command), "-n=shop", "--redis="+s.Addr())...)
		if out := stdout + stderr; code != want.code || !strings.Contains(out, want.text) || strings.Contains(out, "nobody leads") {
			t.Errorf("%s: exit code %d:\n%s", command, code, out)
		}
	}
	start(t, "", "watch", "operator-eu", "-n=shop", "--redis="+s.Addr()).awaitOutput(hint)

	s.Client().Set(t.Context(), "{shop/operator-eu}:term", "open:1:15000:e1:lease:x; reboot", 0)
	if out := succeed(t, "status", "-n=shop", "--redis="+s.Addr()); strings.Contains(out, "reboot") {
		t.Errorf("a name that no Lease can have is offered for a shell:\n%s", out)
	}
}

func TestDoctorSaysWhetherRedisCanCarryALeaderWithOrLease(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change, election string
		code             int
		text             string
	}{
		"the tutorial's Redis": {"PING", "operator-eu", 0, "This Redis can carry"},
		"without a name":       {"PING", "", 0, "This Redis can carry"},
		"without INFO":         {"ACL SETUSER default -info", "operator-eu", 0, "This Redis cannot carry"},
		"a full Redis":         {"CONFIG SET maxmemory 1", "operator-eu", 1, "may not carry"},
		"a damaged counter":    {"SET {shop/operator-eu}:epoch 9000000000000000000", "operator-eu", 1, "too high for an epoch"},
		"beside Redis alone":   {"SET {shop/other}:epoch 1", "", 1, "--volatile"},
	} {
		t.Run(name, func(t *testing.T) {
			s := redistest.Start(t)
			leadWithOrLease(t, s)
			var change []wire.Arg
			for word := range strings.FieldsSeq(c.change) {
				change = append(change, word)
			}
			must.Succeed(t, s.Client().Do(t.Context(), change...).Err())
			code, out, _ := runLine(t, strings.Fields("doctor -n=shop --samples=1 --timeout=20s --redis="+s.Addr()+" "+c.election)...)
			if code != c.code || !strings.Contains(out, c.text) || c.text != "--volatile" && strings.Contains(out, "--volatile") {
				t.Errorf("exit code %d:\n%s", code, out)
			}
		})
	}
}
