package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestMain(m *testing.M) {
	exitAsReplica()
	goleak.VerifyTestMain(m)
}

func TestDemo(t *testing.T) {
	t.Run("embedded", func(t *testing.T) {
		if err := run(t.Context(), nil); err != nil {
			t.Error(err)
		}
	})
	t.Run("real", func(t *testing.T) {
		server := redistest.Start(t)
		if err := run(t.Context(), []string{"--redis", server.Addr()}); err != nil {
			t.Error(err)
		}
		if left := server.Client().Keys(t.Context(), "*").Val(); len(left) > 0 {
			t.Errorf("it has left %q", left)
		}
	})
}

// In each case something is missing or wrong, and the error says what.
func TestDemoReportsWhatIsMissing(t *testing.T) {
	t.Run("nobody runs the job", func(t *testing.T) {
		d := newDemo(t)
		if err := d.admin.Set(t.Context(), d.key("report", "lease"), "somebody else's", 0).Err(); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := d.elected(ctx); err == nil || !strings.Contains(err.Error(), `waiting for 3 runs of "report"`) {
			t.Errorf("error is %v", err)
		}
	})
	t.Run("the database forgets its fence", func(t *testing.T) {
		d := newDemo(t)
		_, err := d.store.db.Exec(`CREATE TRIGGER forget AFTER INSERT ON runs BEGIN UPDATE jobs SET last_fence = 0; END`)
		if err != nil {
			t.Fatal(err)
		}
		if err := d.stale(t.Context()); err == nil || !strings.Contains(err.Error(), "not refused as stale") {
			t.Errorf("error is %v", err)
		}
	})
	t.Run("the fence of another", func(t *testing.T) {
		d := newDemo(t)
		for _, writer := range []string{"a", "b"} {
			if err := d.store.write(t.Context(), claimAgain, "report", writer, 1); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.check(t.Context(), "report"); err == nil || !strings.Contains(err.Error(), "b under fence 1 after a under fence 1") {
			t.Errorf("error is %v", err)
		}
	})
	t.Run("runs overlap", func(t *testing.T) {
		var runs overlapCounter
		_ = runs.run(func() error { return runs.run(func() error { return nil }) })
		if err := runs.check("report"); err == nil || !strings.Contains(err.Error(), `1 runs of "report"`) {
			t.Errorf("error is %v", err)
		}
	})
}

func TestBadUseIsNamed(t *testing.T) {
	silenceStderr(t)
	for _, c := range []struct {
		args []string
		word string
	}{
		{[]string{"x"}, `"x"`},
		{[]string{"--redis", "a:1,b:2"}, "one address"},
		{[]string{"--redis", "127.0.0.1:1"}, "127.0.0.1:1"},
		{[]string{"--nonsense"}, "nonsense"},
	} {
		if err := run(t.Context(), c.args); err == nil || !strings.Contains(err.Error(), c.word) {
			t.Errorf("%q: error is %v", c.args, err)
		}
	}
	if err := run(t.Context(), []string{"-h"}); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("-h: error is %v", err)
	}
}

func TestStoreRefusesLowerFences(t *testing.T) {
	s := newStore(t)
	for i, step := range []struct {
		claim string
		fence uint64
		stale bool
	}{
		{claimAgain, 1, false}, {claimAgain, 1, false}, {claimAgain, 3, false}, {claimAgain, 2, true},
		{claimOnce, 3, true}, {claimOnce, 4, false}, {claimOnce, 4, true}, {claimOnce, 1 << 62, false}, {claimAgain, 4, true},
	} {
		if err := s.write(t.Context(), step.claim, "job", "me", step.fence); errors.Is(err, errStale) != step.stale || (err != nil) != step.stale {
			t.Errorf("step %d: %v", i, err)
		}
	}
	all, err := s.entries(t.Context(), "job")
	if err != nil || len(all) != 5 {
		t.Errorf("%d runs recorded, want 5 (%v)", len(all), err)
	}
	if floor, err := s.floor(t.Context(), "job"); floor != 1<<62 || err != nil {
		t.Errorf("floor is %d, %v", floor, err)
	}
	if floor, err := s.floor(t.Context(), "other"); floor != 0 || err != nil {
		t.Errorf("floor of a new job is %d, %v", floor, err)
	}
}

// newDemo returns a demo on an embedded Redis.
func newDemo(t *testing.T) *demo {
	t.Helper()
	server := miniredis.RunT(t)
	server.ClockTTL(true) // a lock delay must end
	options := &redis.Options{Addr: server.Addr()}
	admin := redis.NewClient(options)
	t.Cleanup(func() { _ = admin.Close() })
	return &demo{redis: connect.Config{Addresses: []string{server.Addr()}}, admin: admin, store: newStore(t), namespace: "test", start: time.Now()}
}

// silenceStderr has what is written there dropped until the test ends.
func silenceStderr(t *testing.T) {
	t.Helper()
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stderr
	os.Stderr = null
	t.Cleanup(func() { os.Stderr = before; _ = null.Close() })
}

func newStore(t *testing.T) *store {
	t.Helper()
	s, err := openStore(filepath.Join(t.TempDir(), "jobs.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.db.Close() })
	return s
}
