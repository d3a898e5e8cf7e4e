//go:build long && (linux || darwin)

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// TestStubbornCommandIsGoneBeforeAnotherLeads breaks the first of two machines in every way. Its command ignores signals and has
// a process outside of its process group.
func TestStubbornCommandIsGoneBeforeAnotherLeads(t *testing.T) {
	server := redistest.Start(t)
	codes := map[string]int{
		"WatchdogIsKilled":                    128 + int(syscall.SIGKILL), // under a valid lease
		"WatchdogIsStoppedAndTheNetworkIsCut": exit.Lost,
		"TheNetworkIsCut":                     exit.Lost,
		"TheLeaseIsDeleted":                   exit.Lost,
	}
	for name, fault := range map[string]func(t *testing.T, c *child, proxy *redistest.Proxy, lease string){
		"RedlockIsKilled":  func(_ *testing.T, c *child, _ *redistest.Proxy, _ string) { c.Kill() },
		"RedlockIsStopped": func(t *testing.T, c *child, _ *redistest.Proxy, _ string) { must.Succeed(t, c.Stop()) },
		"WatchdogIsKilled": func(t *testing.T, c *child, _ *redistest.Proxy, _ string) {
			must.Succeed(t, syscall.Kill(c.watchdog(), syscall.SIGKILL))
		},
		"WatchdogIsStoppedAndTheNetworkIsCut": func(t *testing.T, c *child, p *redistest.Proxy, _ string) {
			must.Succeed(t, syscall.Kill(c.watchdog(), syscall.SIGSTOP))
			p.Drop(redistest.Both)
		},
		"TheNetworkIsCut": func(_ *testing.T, _ *child, p *redistest.Proxy, _ string) { p.Drop(redistest.Both) },
		"TheLeaseIsDeleted": func(t *testing.T, _ *child, _ *redistest.Proxy, lease string) {
			// A command under a lease that somebody deletes can only be ended afterwards: here somebody else takes it.
			must.Succeed(t, server.Client().Set(t.Context(), lease, "somebody", 5e9).Err())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			election, file := redistest.Key(t)[len(t.Name())-5:], filepath.Join(t.TempDir(), "lock")
			keys, err := candidate.NewKeys("", election)
			must.Succeed(t, err)
			proxy := redistest.NewProxy(t, server.Addr())
			run := func(addr string) *child {
				args := []string{"run", election, "--redis", addr, "--lease-duration", "8s", "--once", "--within", "0", "--"}
				return start(t, "", append(args, stubbornCommand(file, "stay")...)...)
			}
			first := run(proxy.Addr())
			first.awaitOutput("leading under epoch 1\n")
			second := run(server.Addr())
			fault(t, first, proxy, keys.Lease)
			second.awaitOutput("leading under epoch 2\n")
			if want, ends := codes[name]; ends {
				if code := first.code(); code != want {
					t.Errorf("exit code %d of the first machine, want %d: %s", code, want, first.stderr.String())
				}
			}
			if out := second.stdout.String(); strings.Contains(out, "overlap") {
				t.Errorf("a process of the first machine was still there: %s", out)
			}
		})
	}
}

// watchdog returns the process ID of the watchdog of a stubborn command.
func (c *child) watchdog() (pid int) {
	c.t.Helper()
	if _, err := fmt.Sscanf(c.stdout.String(), "watchdog %d", &pid); err != nil {
		c.t.Fatal(err)
	}
	return pid
}
