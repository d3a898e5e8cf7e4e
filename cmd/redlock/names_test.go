//go:build linux || darwin

package main

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestElectionWithASlashInItsNameGoesFirst(t *testing.T) {
	addr := redistest.Start(t).Addr()
	runCandidate(t, addr, "shop", "orders", "in-the-namespace")
	c := start(t, "", "run", "shop/orders", "--redis", addr, "--identity", "with-a-slash", "--", "sh", "-c", "echo $REDLOCK_LEASE; exec sleep 600")
	c.awaitOutput("shop/orders") // It leads beside the other election, so run has kept its name.
	if out := succeed(t, "status", "shop/orders", "--redis", addr); !strings.Contains(out, "with-a-slash") {
		t.Errorf("the status is\n%s", out)
	}
}

func TestUserOfOneNamespaceFindsTheNameThatAlertsPrint(t *testing.T) {
	server := redistest.Start(t)
	runCandidate(t, server.Addr(), "shop", "orders", "web-1")
	must.Succeed(t, server.Client().Do(t.Context(), "ACL", "SETUSER", "ann", "on", ">tulip\n", "~{shop/*", "&*", "+@all").Err())
	// Redis has the line break of the file in its password, as if it had read the same Secret from a variable.
	c := start(t, "", "status", "shop/orders", "--redis", server.Addr(), "--user", "ann", "--password-file", write(t, "tulip\n"))
	if code := c.code(); code != 0 || !strings.Contains(c.stdout.String(), "web-1") {
		t.Errorf("exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
	}
}

func TestUIFindsTheNameThatAlertsPrint(t *testing.T) {
	addr := redistest.Start(t).Addr()
	runCandidate(t, addr, "shop", "orders", "web-1")
	url, _ := serve(t, "ui", "shop/orders", "--redis", addr)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "GET", url+"/events", nil)
	must.Succeed(t, err)
	resp, err := http.DefaultClient.Do(request)
	must.Succeed(t, err)
	defer resp.Body.Close()
	for events := bufio.NewScanner(resp.Body); events.Scan(); {
		if text := events.Text(); strings.Contains(text, `"shop/orders"`) && strings.Contains(text, `"web-1"`) {
			return
		}
	}
	t.Error("the page never shows the leader")
}
