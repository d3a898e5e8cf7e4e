// Package ui tests the page of `redlock ui` in a real browser: make test-ui.
package ui

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/shards"
)

var binary string // of the command

func TestMain(m *testing.M) {
	flag.Parse()
	logging.Disable() // servers that are down are what much of this is about
	dir, err := os.MkdirTemp("", "redlock-ui-")
	if err != nil {
		panic(err)
	}
	code := 1
	if binary, err = command.Build(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		code = m.Run()
	}
	_ = os.RemoveAll(dir)
	dialing := goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9/internal/pool.(*ConnPool).tryDial") // ends within a second
	if err := goleak.Find(dialing); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// world is a Redis with candidates, and the page that shows them.
type world struct {
	t       *testing.T
	servers []*redistest.Server
	url     string // of the page
}

// newWorld starts the servers and the command.
func newWorld(t *testing.T, servers int) *world {
	w := &world{t: t, servers: redistest.StartN(t, servers)}
	_, w.url = w.start("ui")
	return w
}

// start starts the command, and returns its address.
func (w *world) start(args ...string) (*process.Process, string) {
	w.t.Helper()
	args = append(args, "-n", "shop")
	for _, s := range w.servers {
		args = append(args, "--redis", s.Addr())
	}
	return command.Serve(w.t, binary, nil, args...)
}

// candidate is a sidecar.
type candidate struct {
	*process.Process
	w   *world
	url string
}

func (w *world) candidate(election, identity string, args ...string) *candidate {
	w.t.Helper()
	p, url := w.start(append([]string{"sidecar", election, "--identity", identity}, args...)...)
	return &candidate{p, w, url}
}

func (c *candidate) stepDown() {
	c.w.t.Helper()
	resp, err := http.Post(c.url+"/step-down", "", nil)
	if err != nil {
		c.w.t.Fatal(err)
	}
	_ = resp.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	if resp.StatusCode != http.StatusAccepted {
		c.w.t.Fatalf("POST /step-down answers %s", resp.Status)
	}
}

// short are the flags for a lease with a short TTL.
var short = strings.Fields("--lease-duration 4s --renew-deadline 2500ms --retry-period 500ms")

func (c *candidate) awaitLeading() {
	c.w.t.Helper()
	defer http.DefaultClient.CloseIdleConnections()
	for begin := time.Now(); time.Since(begin) < patience; time.Sleep(20 * time.Millisecond) {
		if resp, err := http.Get(c.url + "/leader"); err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK {
			return
		}
	}
	c.w.t.Fatal("the candidate does not lead")
}

func (w *world) addresses() (list string) {
	for _, s := range w.servers {
		list += s.Addr() + " "
	}
	return list
}

// run runs the command to its end, and returns its output.
func (w *world) run(args ...string) string {
	out, _ := exec.CommandContext(w.t.Context(), binary, append([]string{"-n=shop", "--redis=" + w.addresses()}, args...)...).CombinedOutput()
	return string(out)
}

// share starts the members of a group with 12 shards.
func (w *world) share(name string, identities ...string) {
	leases, err := connect.To(w.addresses())
	if err != nil {
		w.t.Fatal(err)
	}
	var members sync.WaitGroup
	w.t.Cleanup(func() { members.Wait(); _ = leases.Close() })
	for _, identity := range identities {
		members.Go(func() {
			_ = shards.Run(w.t.Context(), shards.Config{
				Manager: leases.Manager, Namespace: "shop", Name: name, Identity: identity, Shards: 12, QuorumFencing: true,
				Work: func(context.Context, int) error { return nil },
			})
		})
	}
}
