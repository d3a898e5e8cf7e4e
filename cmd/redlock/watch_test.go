package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// runCandidate is a Go program's part in an election: it leads from the start of the test until resign is called.
func runCandidate(t *testing.T, addr, namespace, name, identity string) (resign func()) {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: addr})
	m, err := redlock.NewSingle(client, redlock.Config{OperationTimeout: redistest.OperationTimeout})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	leading, ended := make(chan struct{}), make(chan struct{})
	led := sync.OnceFunc(func() { close(leading) })
	e, err := election.New(election.Config{
		Manager: m, Namespace: namespace, Name: name, Identity: identity, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { led(); <-ctx.Done() },
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(ended)
		_ = e.Run(ctx)
		_ = m.Close()
		_ = client.Close()
	}()
	resign = func() { cancel(); <-ended }
	t.Cleanup(resign)
	<-leading
	return resign
}

// background runs a command line and returns what it writes, line by line, and how to interrupt it.
func background(t *testing.T, args ...string) (lines *bufio.Scanner, interrupt func() (code int)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	code := make(chan int, 1)
	go func() {
		defer w.Close()
		code <- execute(ctx, nil, args, w, io.Discard)
	}()
	t.Cleanup(func() { cancel(); _ = r.Close() })
	return bufio.NewScanner(r), func() int { cancel(); _ = r.Close(); return <-code }
}

func TestWatchShowsEveryChange(t *testing.T) {
	addr, name := redistest.Single(t), strings.ToLower(redistest.Key(t))
	resign := runCandidate(t, addr, "ns", name, "first")
	texts, interruptTexts := background(t, "watch", name, "-n", "ns", "--redis", addr)
	objects, interruptObjects := background(t, "watch", name, "-n", "ns", "--redis", addr, "-o", "json")

	next := func() (text string, c change) {
		t.Helper()
		if !texts.Scan() || !objects.Scan() {
			t.Fatal("it has ended")
		}
		if err := json.Unmarshal(objects.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		_, text, _ = strings.Cut(texts.Text(), "  ")
		return text, c
	}
	if text, c := next(); text != "first leads, epoch 1" || c.Identity != "first" || c.Epoch != 1 || c.Since == nil {
		t.Errorf("at first: %q, %+v", text, c)
	}
	resign()
	if text, c := next(); text != "nobody leads (last term: released)" || c.Reason != "released" || c.Identity != "" || c.Since != nil {
		t.Errorf("after the release: %q, %+v", text, c)
	}
	runCandidate(t, addr, "ns", name, "second")
	if text, c := next(); text != "second leads, epoch 2" || c.Identity != "second" || c.Epoch != 2 {
		t.Errorf("then: %q, %+v", text, c)
	}
	if a, b := interruptTexts(), interruptObjects(); a != exit.OK || b != exit.OK {
		t.Errorf("interrupted: exit codes %d and %d", a, b)
	}
}
