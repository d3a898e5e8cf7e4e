package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestSidecarRefusesWrongSettings(t *testing.T) {
	t.Setenv("KUBECONFIG", "")
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	t.Setenv("POD_NAMESPACE", "default")
	for args, text := range map[string]string{
		"sidecar":                              "accepts 1 arg(s), received 0",
		"sidecar x --lease-duration 11s":       "LeaseDuration is 11s",
		"sidecar x --label-pod leader-of":      "--label-pod: finding the API server",
		"sidecar a{b":                          `Name is "a{b"`,
		"sidecar x --redis a --redis b":        "odd number",
		"sidecar x --done-timeout -1s":         "DoneTimeout is -1s",
		"sidecar x --redis localhost --tls=no": "--tls",
	} {
		wantFailure(t, strings.Fields(args), exit.Usage, text)
	}
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	wantFailure(t, []string{"sidecar", "x", "--listen", busy.Addr().String()}, exit.Failure, "--listen is", "address already in use")
}

func TestSidecarServesUntilItIsInterrupted(t *testing.T) {
	name, redis := strings.ToLower(redistest.Key(t)), redistest.Single(t)
	url, interrupt := serve(t, "sidecar", name, "--redis", redis, "--identity", "web-0", "--advertise", "10.0.0.7:80")
	resp, err := http.Get(url + "/events")
	if err != nil {
		t.Fatal(err)
	}
	defer http.DefaultClient.CloseIdleConnections()
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() && lines.Text() != "event: leading" {
	}
	if !lines.Scan() || !strings.HasPrefix(lines.Text(), `data: {"name":"web-0","identity":"web-0","state":"leading","epoch":1,"since":`) ||
		!strings.Contains(lines.Text(), `"advertised":"10.0.0.7:80"`) {
		t.Errorf("the event of the term has %s", lines.Text())
	}
	if shown := succeed(t, "status", name, "--redis", redis, "-o", "wide"); !strings.Contains(shown, "  10.0.0.7:80\n") {
		t.Errorf("the status is\n%s", shown)
	}
	_ = resp.Body.Close()
	if code := interrupt(); code != exit.OK {
		t.Errorf("interrupted: exit code %d", code)
	}
}

func TestSidecarBeginsWithoutRedis(t *testing.T) {
	s := redistest.Start(t)
	s.Kill()
	url, _ := serve(t, "sidecar", "nightly", "--redis", s.Addr())
	defer http.DefaultClient.CloseIdleConnections()
	resp, err := http.Get(url + "/leader")
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("GET /leader answers %s", resp.Status)
	}
}

// serve runs a command line that serves HTTP, at a free port, and returns where.
func serve(t *testing.T, args ...string) (url string, interrupt func() (code int)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		defer w.Close()
		ended <- execute(ctx, nil, append(args, "--listen", "127.0.0.1:0", "--log-format", "json"), io.Discard, w)
	}()
	interrupt = sync.OnceValue(func() int { cancel(); return <-ended })
	t.Cleanup(func() { interrupt() })
	var line struct{ Address string }
	logs := bufio.NewScanner(r)
	for line.Address == "" {
		if !logs.Scan() {
			t.Fatalf("%q does not say where it serves", args)
		}
		_ = json.Unmarshal(logs.Bytes(), &line)
	}
	go func() {
		for logs.Scan() { // so that nobody waits for a reader
		}
	}()
	return "http://" + line.Address, interrupt
}

// TestSidecarRecordsASilentNode reads the note that redlock status shows.
func TestSidecarRecordsASilentNode(t *testing.T) {
	servers := redistest.StartN(t, 3)
	args := []string{"sidecar", "nightly"}
	for _, s := range servers {
		args = append(args, "--redis", s.Addr())
	}
	servers[2].Kill()
	serve(t, args...)
	if !wait.Until(wait.Timeout, func() bool {
		return servers[0].Client().Exists(t.Context(), "redlock:silent:"+servers[2].Addr()).Val() > 0
	}) {
		t.Fatal("there is no record of the silent node")
	}
}
