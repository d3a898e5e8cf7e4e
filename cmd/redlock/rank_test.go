package main

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// awaitMatch calls read until its result matches a pattern.
func awaitMatch(t *testing.T, pattern string, read func() string) {
	t.Helper()
	wanted := regexp.MustCompile(pattern)
	for deadline := time.Now().Add(wait.Timeout); ; time.Sleep(20 * time.Millisecond) {
		text := read()
		if wanted.MatchString(text) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("this does not match %s:\n%s", pattern, text)
		}
	}
}

func bodyOf(t *testing.T, url string) func() string {
	return func() string {
		defer http.DefaultClient.CloseIdleConnections()
		resp, err := http.Get(url)
		must.Succeed(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		must.Succeed(t, err)
		return string(body)
	}
}

func TestCommandsShowTheRankThroughTwoHandovers(t *testing.T) {
	t.Parallel()
	redis := "--redis=" + redistest.Start(t).Addr()
	command := func(args string) func() string {
		return func() string { return succeed(t, append(strings.Fields(args), "job", redis)...) }
	}
	sidecar := func(identity, priority string) string {
		url, _ := serve(t, "sidecar", "job", redis, "--lease-duration=6s", "--identity", identity, "--priority", priority)
		return url
	}
	near := sidecar("near", "5")
	awaitMatch(t, `"state":"leading".*"priority":5}`, bodyOf(t, near))
	far := sidecar("far", "2")
	awaitMatch(t, `"name":"near".*"priority":5}`, bodyOf(t, far))
	for args, pattern := range map[string]string{
		"status":          `MISSED +RANK\njob +near .* priority 5\n$`,
		"status -o wide":  `ADVERTISED +RANK\njob +near .* priority 5\n$`,
		"status -o json":  `"priority": 5\n`,
		"status -o yaml":  `\npriority: 5\n`,
		"history":         `REASON +RANK\n1 +near .* leads +priority 5\n$`,
		"history -o json": `(?s)"epoch": 1,.*"priority": 5\n`,
	} {
		awaitMatch(t, pattern, command(args))
	}
	for format, want := range map[string]string{"text": "near leads, epoch 1, priority 5", "json": `"priority":5}`} {
		lines, interrupt := background(t, "watch", "job", redis, "-o", format)
		if !lines.Scan() || !strings.HasSuffix(lines.Text(), want) {
			t.Errorf("watch shows %q", lines.Text())
		}
		interrupt()
	}

	const warning = "far leads, epoch 2\nnear will take the lease back in about 6s, because its priority is higher (5 against 2)"
	if out := command("step-down")(); !strings.Contains(out, warning) {
		t.Errorf("step-down says %q", out)
	}
	awaitMatch(t, `stepped down +-\n2 +far .* outranked +-\n3 +near .* leads +priority 5\n$`, command("history"))

	if out := command("step-down --to far")(); out != "near has stepped down; far leads, epoch 4\n" {
		t.Errorf("step-down --to says %q", out)
	}
	awaitMatch(t, ` priority 2, pinned\n$`, command("status"))
	for _, url := range []string{near, far} {
		awaitMatch(t, `"name":"far".*"priority":2,"pinned":true}`, bodyOf(t, url))
	}
}
