package acl

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/shards"
)

// The rights for shards are sufficient and necessary.
func TestUserOfShards(t *testing.T) {
	rules := rulesOf(t, 3)
	s := newServer(t, append(documented(t), rules...))
	share(t, s)
	if refused := s.refused(t); len(refused) > 0 {
		t.Errorf("the user was refused %q", refused)
	}
	for i, rule := range rules {
		s := newServer(t, append(documented(t), slices.Delete(slices.Clone(rules), i, i+1)...))
		dead := map[string]any{"dead": "1:0:"} // is taken off the list
		if err := s.admin.HSet(t.Context(), "{my-namespace/my-controller}:members", dead).Err(); err != nil {
			t.Fatal(err)
		}
		s.admin.LPush(t.Context(), "{my-namespace/my-controller/0}:history", "ab:1:1:2:released:old") // is trimmed
		_, _ = election.History(t.Context(), s.manager(t), namespace, name+"/0")
		stop := goRun(t, func(ctx context.Context) { _ = shards.Run(ctx, member(s, t, "a")) })
		for end := time.Now().Add(5 * time.Second); s.silent(t) && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		stop()
		if s.silent(t) {
			t.Errorf("nothing is refused without %s", rule)
		}
	}
}

func member(s *server, t *testing.T, identity string) shards.Config {
	return shards.Config{
		Manager: s.manager(t), Namespace: namespace, Name: name, Shards: 2, Identity: identity,
		LeaseDuration: time.Hour, RenewDeadline: 10 * time.Second, RetryPeriod: retryPeriod,
		Work: func(ctx context.Context, _ int) error { <-ctx.Done(); return nil },
	}
}

// share lets one member lead both shards, another one request one of them, and the first one leave.
func share(t *testing.T, s *server) {
	t.Helper()
	start := func(identity string) (*shards.Member, func()) {
		m, err := shards.New(member(s, t, identity))
		if err != nil {
			t.Fatal(err)
		}
		return m, goRun(t, func(ctx context.Context) { _ = m.Run(ctx) })
	}
	owns := func(m *shards.Member, n int) {
		t.Helper()
		if !wait.Until(wait.Timeout, func() bool { return len(m.Assignment().Owned) == n }) {
			t.Fatalf("the member leads %v, want %d shards", m.Assignment().Owned, n)
		}
	}
	a, leave := start("a")
	owns(a, 2)
	b, _ := start("b")
	owns(b, 1)
	leave()
	owns(b, 2)
}
