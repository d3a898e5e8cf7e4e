//go:build (long || !race) && (linux || darwin)

package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestSubcommandsFindTheNameThatAlertsPrint(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	redis := "--redis=" + server.Addr()
	leader := start(t, "", "run", "orders", "-n", "shop", redis, "--identity", "web-1", "--", "sh", "-c", "echo epoch $REDLOCK_EPOCH; exec sleep 600")
	leader.awaitOutput("epoch 1")
	runCandidate(t, server.Addr(), "", "plain", "web-2")
	if code := start(t, "", "run", "report", "-n", "shop", redis, "--once", "--", "true").code(); code != 0 {
		t.Fatalf("the job exits with %d", code)
	}
	start(t, "", "watch", "shop/orders", redis).awaitOutput("web-1 leads")
	for _, c := range []struct{ line, want string }{
		{"status shop/orders", "web-1"},
		{"status shop/orders -n shop -o yaml", "name: orders\nnamespace: shop\n"},
		{"status /plain", "web-2"},
		{"status shop/orders -n staging", `No election or job "shop/orders" is known in the namespace "staging"`},
		{"status shop/nothing", `No election or job "shop/nothing"`},
		{"history shop/orders", "web-1"},
		{"epoch shop/orders --raise 40", " 40\n"},
		{"forget shop/report", "report is forgotten"},
		{"step-down shop/orders", "web-1 has stepped down"},
	} {
		if out := succeed(t, append(strings.Fields(c.line), redis)...); !strings.Contains(out, c.want) {
			t.Errorf("%s prints %q, without %q", c.line, out, c.want)
		}
	}
	leader.awaitOutput("epoch 41")
	wantFailure(t, []string{"suspend", "shop/orders", redis}, exit.Failure, "orders is an election")
	if _, _, warning := runLine(t, "epoch", "shop/lost", "--raise", "7", redis); !strings.Contains(warning, "repeat this with -n") {
		t.Errorf("for a name that Redis has lost, epoch warns %q", warning)
	}
}
