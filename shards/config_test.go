package shards

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

func TestBadConfigIsReportedByFieldAndValue(t *testing.T) {
	rdb := redis.NewClient(&redis.Options{Addr: "127.0.0.1:1"}) // never connected
	defer rdb.Close()
	m, err := redlock.NewSingle(rdb)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for _, test := range []struct {
		want   string
		change func(*Config)
	}{
		{"Config.Manager is nil", func(c *Config) { c.Manager = nil }},
		{`Config.Name is ""`, func(c *Config) { c.Name = "" }},
		{`Config.Name is "a}"`, func(c *Config) { c.Name = "a}" }},
		{`Config.Namespace is "a/b"`, func(c *Config) { c.Namespace = "a/b" }},
		{"Config.Shards is 0", func(c *Config) { c.Shards = 0 }},
		{"Config.Shards is 10001", func(c *Config) { c.Shards = 10001 }},
		{"Config.Work is nil", func(c *Config) { c.Work = nil }},
		{"Config.LeaseDuration is -1s", func(c *Config) { c.LeaseDuration = -time.Second }},
		{"LeaseDuration is 15s: it must be greater than RenewDeadline, 20s", func(c *Config) { c.RenewDeadline = 20 * time.Second }},
		{"RenewDeadline is 10s: it must be greater than RetryPeriod, 9s", func(c *Config) { c.RetryPeriod = 9 * time.Second }},
	} {
		cfg := Config{Manager: m, Name: "name", Shards: 1, Work: func(context.Context, int) error { return nil }}
		test.change(&cfg)
		if err := Run(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("the error is %v, want it to say %q", err, test.want)
		}
	}
	idle, err := New(Config{Manager: m, Name: "name", Shards: 2, Work: func(context.Context, int) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	if a := fmt.Sprint(idle.Assignment()); a != "{[] [ ] [ ] []}" {
		t.Errorf("before Run the assignment is %s", a)
	}
}

func TestMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 5)
		registry := prometheus.NewPedanticRegistry()
		a := g.join("a", func(c *Config) { c.Registerer = registry })
		check := func(owned, wanted, unled, moves float64) {
			t.Helper()
			families, err := registry.Gather()
			if err != nil {
				t.Fatal(err)
			}
			got := make(map[string]float64)
			for _, f := range families {
				m := f.GetMetric()[0]
				got[f.GetName()] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
			want := map[string]float64{
				"redlock_shards_owned": owned, "redlock_shards_wanted": wanted, "redlock_shards_unled": unled, "redlock_shards_moves_total": moves,
				"redlock_shards_stopping_seconds": 0,
			}
			if !maps.Equal(got, want) {
				t.Errorf("the metrics are %v, want %v", got, want)
			}
			if problems, err := promlint.NewWithMetricFamilies(families).Lint(); err != nil || len(problems) != 0 {
				t.Errorf("the linter says %v, %v", problems, err)
			}
		}
		time.Sleep(retryPeriod)
		check(5, 5, 0, 0)
		b := g.join("b", func(c *Config) { c.Identity = "a" }) // identities need not be unique
		time.Sleep(2 * retryPeriod)
		check(3, 3, 0, 2)
		b.link.Cut()
		time.Sleep(11 * time.Second) // b has stopped, and is remembered
		check(3, 3, 0, 2)
		a.link.Cut()
		time.Sleep(leaseDuration + retryPeriod)
		check(0, 3, 5, 2) // all leases have expired
		a.leave()
		if families, err := registry.Gather(); err != nil || len(families) > 0 {
			t.Errorf("after Run there are %v, %v", families, err)
		}
	})
}

func TestAssignmentTellsWhoLeadsWhat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 4)
		a, b := g.join("a"), g.join("b")
		time.Sleep(2 * retryPeriod)
		x, y := a.Assignment(), b.Assignment()
		if fmt.Sprint(x.Members, x.Leaders, x.Assigned) != fmt.Sprint(y.Members, y.Leaders, y.Assigned) || fmt.Sprint(x.Leaders) != fmt.Sprint(x.Assigned) {
			t.Errorf("the members see\n%+v and\n%+v", x, y)
		}
		for shard, leader := range x.Leaders {
			if want := map[bool]string{true: "a", false: "b"}[strings.Contains(fmt.Sprint(x.Owned), fmt.Sprint(shard))]; leader != want {
				t.Errorf("%q leads shard %d, want %q", leader, shard, want)
			}
		}
		if err := a.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "already running") {
			t.Errorf("the second Run says %v", err)
		}
		if a.NeedLeaderElection() {
			t.Error("only the leader of a manager would work")
		}
	})
}
