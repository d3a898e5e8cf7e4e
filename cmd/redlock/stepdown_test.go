package main

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestStepDownHandsOver(t *testing.T) {
	t.Parallel()
	addr, name := redistest.Single(t), redistest.Key(t)
	runCandidate(t, addr, "", name, "first")
	args := []string{"step-down", name, "--redis", addr}
	if out := succeed(t, args...); !strings.HasPrefix(out, "first has stepped down; ") {
		t.Errorf("%q", out)
	}
	wantFailure(t, []string{"step-down", redistest.Key(t), "--redis", addr}, exit.Failure, "nobody leads")
}

func TestCommandThatASignalEndsSaysNothing(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(exit.Status(128 + 15))
	var stderr strings.Builder
	if code := execute(ctx, nil, []string{"step-down", "job", "--redis", redistest.Single(t)}, io.Discard, &stderr); code != 128+15 || stderr.String() != "" {
		t.Errorf("exit code %d: %s", code, stderr.String())
	}
}

// TestFrozenNodeOfThreeDelaysNothingForLong stops a node, so that it accepts connections and does not answer.
func TestFrozenNodeOfThreeDelaysNothingForLong(t *testing.T) {
	unsetTimeout(t)
	servers := redistest.StartN(t, 3)
	args := []string{"status", "job"}
	for _, s := range servers {
		args = append(args, "--redis", s.Addr())
	}
	servers[2].Stop()
	if table := succeed(t, args...); !strings.Contains(table, servers[2].Addr()+"  does not answer since ") || !strings.Contains(table, "no answer within 1.5s") {
		t.Errorf("with a frozen node:\n%s", table)
	}
}
