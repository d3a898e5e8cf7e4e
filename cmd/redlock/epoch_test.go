package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestEpochRaisesEveryNodeAndLowersNone(t *testing.T) {
	const key, floor, higher = "{/job}:epoch", "9007199254740992", "9007199254740993" // equal as floats
	ctx, servers, args := t.Context(), redistest.StartN(t, 3), []string{"epoch", "job"}
	for _, s := range servers {
		args = append(args, "--redis", s.Addr())
	}
	must.Succeed(t, servers[1].Client().Set(ctx, key, "99", 0).Err())
	must.Succeed(t, servers[2].Client().Set(ctx, key, higher, 0).Err())
	if out := succeed(t, args...); !strings.Contains(out, " 0\n") || !strings.Contains(out, " 99\n") || servers[0].Client().DBSize(ctx).Val() != 0 {
		t.Errorf("it has written, or says\n%s", out)
	}
	out := succeed(t, append(args, "--raise", floor, "-o", "json")...)
	for i, want := range []string{floor, floor, higher} {
		if got := servers[i].Client().Get(ctx, key).Val(); got != want || !strings.Contains(out, `"epoch": `+want) {
			t.Errorf("node %d has %s, want %s; it says\n%s", i, got, want, out)
		}
	}

	wantFailure(t, append(args, "--raise", "-1"), exit.Usage, "--raise")
	wantFailure(t, append(args, "--raise", "9223372036854775807"), exit.Usage, "--raise is 9223372036854775807")
	wantFirstNodeFails := func(want int) {
		t.Helper()
		code, stdout, stderr := runLine(t, append(args, "--raise", floor)...)
		if code != want || !strings.Contains(stdout, higher) || !strings.Contains(stderr, servers[0].Addr()) {
			t.Errorf("exit code %d, want %d: %s%s", code, want, stdout, stderr)
		}
	}
	must.Succeed(t, servers[0].Client().Set(ctx, key, "tulip", 0).Err())
	wantFirstNodeFails(exit.NoElection)
	servers[0].Kill()
	wantFirstNodeFails(exit.Unreachable)
}
