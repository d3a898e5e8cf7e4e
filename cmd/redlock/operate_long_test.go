//go:build long && (linux || darwin)

package main

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/shards"
)

func TestStatusShowsGroupsNamespacesAndWhatIsUnknown(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	m, err := redlock.NewSingle(s.Client(), redlock.Config{OperationTimeout: redistest.OperationTimeout})
	must.Succeed(t, err)
	var member, led sync.WaitGroup
	t.Cleanup(func() { member.Wait(); _ = m.Close() })
	led.Add(12)
	member.Go(func() {
		_ = shards.Run(t.Context(), shards.Config{Manager: m, Namespace: "shop", Name: "settle", Identity: "a\u009b", Shards: 12,
			Work: func(context.Context, int) error { led.Done(); return nil }})
	})
	led.Wait()
	status := func(args string) string {
		return succeed(t, strings.Fields("status --timeout=10s --redis="+s.Addr()+" "+args)...)
	}
	for args, want := range map[string]string{
		"":               `There are some in "shop"`,
		"typo":           `No election or job "typo" is known`,
		"-A":             `^NAMESPACE.*\nshop +settle +12 of 12 shards led.*\n$`,
		"settle -n shop": `(?s)MEMBER.*settle/2 .*settle/9 .*settle/10 `,
	} {
		if out := status(args); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("status %s:\n%s", args, out)
		}
	}
	var list []struct{ Identity string }
	if must.Succeed(t, yaml.Unmarshal([]byte(status("-n shop -o yaml")), &list)); len(list) != 12 || list[0].Identity != "a\u009b" {
		t.Errorf("%q", list)
	}
	s.Client().Eval(t.Context(), `for i = 1, 1500 do redis.call('SET', '{/' .. i .. '}:epoch', 1) end`, nil)
	if must.Succeed(t, json.Unmarshal([]byte(status("-o json")), &list)); len(list) != 1500 {
		t.Errorf("%d of 1500 are listed", len(list))
	}
}

func TestRunHandsOverWhenItsHealthURLFailsAndBackOnRequest(t *testing.T) {
	t.Parallel()
	var code, answered atomic.Int32
	code.Store(http.StatusOK)
	probe := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answered.Store(code.Load())
		w.WriteHeader(int(answered.Load()))
	}))
	defer probe.Close()
	redis, file := "--redis="+redistest.Start(t).Addr(), filepath.Join(t.TempDir(), "lock")
	run := func(flags ...string) *child {
		return start(t, "", slices.Concat([]string{"run", "job", redis, "--lease-duration=8s", "--grace=100ms"}, flags, []string{"--"}, stubbornCommand(file, "stay"))...)
	}
	a := run("--identity=a_1", "--health-url", probe.URL)
	a.awaitOutput("leading under epoch 1\n")
	b := run("--identity=b")
	code.Store(http.StatusInternalServerError)
	b.awaitOutput("leading under epoch 2\n")
	if code, _, stderr := runLine(t, "step-down", "job", redis, "--to=a"); code != exit.Failure || !strings.Contains(stderr, "any candidate could lead") {
		t.Errorf("a handover to an unhealthy candidate: exit code %d: %s", code, stderr)
	}
	code.Store(http.StatusOK)
	a.await("a health check that passes", func() bool { return answered.Load() == http.StatusOK })
	if out := succeed(t, "step-down", "job", redis, "--to=a"); out != "b has stepped down; a_1 leads, epoch 4\n" {
		t.Error(out)
	}
	if terms := succeed(t, "history", "job", redis); !strings.Contains(terms, " unhealthy\n2 ") || strings.Contains(a.stdout.String()+b.stdout.String(), "overlap") {
		t.Error(terms, a.stdout.String(), b.stdout.String())
	}
}
