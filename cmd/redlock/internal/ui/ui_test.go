package ui

import (
	"bufio"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestMain(m *testing.M) {
	logging.Disable()
	dialing := goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9/internal/pool.(*ConnPool).tryDial") // ends within a second
	goleak.VerifyTestMain(m, dialing)
}

func TestHistoryHasTheTermsThatWereSeen(t *testing.T) {
	l := newLog()
	start := time.Now()
	at := func(second int) time.Time { return start.Add(time.Duration(second) * time.Second) }
	for second, e := range []Election{
		{},
		{Leader: "a", Epoch: 1, Since: at(-9)},
		{Leader: "a", Epoch: 1, Since: at(-9)},
		{Unknown: true}, // it may go on
		{Leader: "a", Epoch: 1, Since: at(-9)},
		{},
		{Leader: "b", Epoch: 2, Since: at(6)},
		{Leader: "b", Epoch: 3, Since: at(7)}, // again
	} {
		e.Name = "nightly"
		l.add(&State{Time: at(second), Elections: []Election{e}})
	}
	_, histories, _ := l.read(nil)
	want := []Term{
		{Leader: "a", Epoch: 1, From: at(-9), To: at(5), since: at(-9)},
		{Leader: "b", Epoch: 2, From: at(6), To: at(7), since: at(6)},
		{Leader: "b", Epoch: 3, From: at(7), since: at(7)},
	}
	if len(histories) != 1 || len(histories[0].Terms) != len(want) {
		t.Fatalf("the history is %+v", histories)
	}
	for i, term := range histories[0].Terms {
		if term != want[i] {
			t.Errorf("term %d is %+v, want %+v", i, term, want[i])
		}
	}
	if _, again, _ := l.read(map[string]int{"nightly": histories[0].version}); len(again) != 0 {
		t.Errorf("what was sent is sent again: %+v", again)
	}
	if h := (History{}).with(Election{Leader: "unknown"}, start); !h.Terms[0].From.Equal(start) { // a lock does not say since when
		t.Errorf("the term of a lock is %+v", h.Terms[0])
	}
	for i := range maxTerms {
		l.add(&State{Time: at(10 + i), Elections: []Election{{Name: "nightly", Leader: "c", Epoch: uint64(10 + i)}}})
	}
	if _, histories, _ = l.read(nil); len(histories[0].Terms) != maxTerms || histories[0].Terms[0].Epoch != 10 {
		t.Errorf("%d terms are remembered, from epoch %d on", len(histories[0].Terms), histories[0].Terms[0].Epoch)
	}
}

func TestPageIsClosedToOtherSites(t *testing.T) {
	h := handler(newLog(), nil)
	for _, path := range []string{"/", "/events", "/page.js"} {
		r := httptest.NewRequest("GET", path, nil)
		r.Host = "evil.example"
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != http.StatusMisdirectedRequest {
			t.Errorf("GET %s under a foreign name answers %d", path, w.Code)
		}
	}
	r := httptest.NewRequest("GET", "/", nil)
	r.Host = "localhost:8080"
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	policy := w.Header().Get("Content-Security-Policy")
	if w.Code != http.StatusOK || !strings.Contains(policy, "default-src 'none'; script-src 'self'") || strings.Contains(policy, "unsafe") {
		t.Errorf("GET / answers %d under the policy %q", w.Code, policy)
	}
	r.Method = "POST"
	w = httptest.NewRecorder()
	if h.ServeHTTP(w, r); w.Code != http.StatusMethodNotAllowed {
		t.Errorf("POST / answers %d", w.Code)
	}
}

// TestStateTellsNodesAndLeasesOnThem has one of three nodes lose a lease, and then all of them end.
func TestStateTellsNodesAndLeasesOnThem(t *testing.T) {
	servers := redistest.StartN(t, 3)
	cfg := Config{Namespace: "ns"}
	var nodes []redlock.Node
	for _, s := range servers {
		client := redis.NewClient(&redis.Options{Addr: s.Addr()})
		defer client.Close()
		cfg.Nodes = append(cfg.Nodes, conn.Node{Name: s.Addr(), Client: client})
		nodes = append(nodes, client)
	}
	m, err := redlock.NewWithConfig(redlock.Config{}, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	cfg.Manager = m
	next := states(t, cfg)

	lock := m.NewLock("{ns/nightly}:lease", redlock.WithExpiry(time.Hour), redlock.WithMetadata(`{"holderIdentity":"a","leaseDurationSeconds":3600}`))
	if err := lock.TryLock(t.Context()); err != nil {
		t.Fatal(err)
	}
	led := next(func(s State) bool { return len(s.Elections) == 1 && len(s.Elections[0].On) == 3 })
	if e := led.Elections[0]; e.Name != "nightly" || e.Leader != "a" || e.Lease != 3600e3 || e.Left < 3500e3 || e.Left > 3600e3 {
		t.Errorf("the election is %+v", e)
	}
	if err := cfg.Nodes[1].Client.Del(t.Context(), "{ns/nightly}:lease").Err(); err != nil {
		t.Fatal(err)
	}
	lost := next(func(s State) bool { return len(s.Elections[0].On) == 2 })
	if on := lost.Elections[0].On; on[0] != 0 || on[1] != 2 || lost.Elections[0].Leader != "a" {
		t.Errorf("after node 1 has lost the lease the election is %+v", lost.Elections[0])
	}
	for _, s := range servers {
		s.Kill()
	}
	next(func(s State) bool { return s.Elections[0].Unknown })
	for _, n := range next(func(s State) bool { return !s.Nodes[0].Up && !s.Nodes[1].Up && !s.Nodes[2].Up }).Nodes {
		if n.Error == "" || n.Since.Before(lost.Time) || n.Since.After(time.Now()) {
			t.Errorf("a node that is down is shown as %+v", n)
		}
	}
}

// states runs a UI, and returns how to wait for a State that it sends.
func states(t *testing.T, cfg Config) (next func(func(State) bool) State) {
	t.Helper()
	u, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- u.Run(ctx, l) }()
	resp, err := http.Get("http://" + l.Addr().String() + "/events")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("Run returned %v", err)
		}
		_ = resp.Body.Close()
		http.DefaultClient.CloseIdleConnections()
	})
	lines := bufio.NewScanner(resp.Body)
	return func(wanted func(State) bool) State {
		t.Helper()
		for deadline := time.Now().Add(wait.Timeout); lines.Scan() && time.Now().Before(deadline); {
			text, ok := strings.CutPrefix(lines.Text(), `data: {"time"`)
			if !ok {
				continue
			}
			var s State
			if err := json.Unmarshal([]byte(`{"time"`+text), &s); err != nil {
				t.Fatal(err)
			}
			if wanted(s) {
				return s
			}
		}
		t.Fatalf("the state has not come; the last line is %s", lines.Text())
		return State{}
	}
}
