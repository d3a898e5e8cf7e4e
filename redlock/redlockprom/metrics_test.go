package redlockprom_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/redlock/redlockprom"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// scrape returns the values of all time series, of histograms the count and the sum.
func scrape(t *testing.T, g prometheus.Gatherer) map[string]float64 {
	t.Helper()
	synctest.Wait()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := make(map[string]float64)
	for _, f := range families {
		name := strings.TrimPrefix(f.GetName(), "redlock_lease_")
		for _, m := range f.GetMetric() {
			key := name
			for _, l := range m.GetLabel() {
				key += " " + l.GetValue()
			}
			switch {
			case m.Gauge != nil:
				values[key] = m.Gauge.GetValue()
			case m.Counter != nil:
				values[key] = m.Counter.GetValue()
			default:
				values[key] = float64(m.Histogram.GetSampleCount())
				values[key+" sum"] = m.Histogram.GetSampleSum()
			}
		}
	}
	return values
}

// want fails the test unless these are the values that are not 0. Durations are compared to the microsecond.
func want(t *testing.T, g prometheus.Gatherer, values map[string]float64) {
	t.Helper()
	got := scrape(t, g)
	for key, v := range got {
		if d := v - values[key]; d < -1e-6 || d > 1e-6 {
			t.Errorf("%s is %v, want %v", key, v, values[key])
		}
	}
	for key := range values {
		if _, ok := got[key]; !ok {
			t.Errorf("there is no %s", key)
		}
	}
}

func manager(t *testing.T, link *bubble.Link, cfg redlock.Config) *redlock.Manager {
	t.Helper()
	m, err := redlock.NewSingle(link.Client(t), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// reconnect restores the network, and waits until m reaches its server over a new connection.
func reconnect(t *testing.T, link *bubble.Link, m *redlock.Manager) {
	t.Helper()
	link.Mend()
	for range 10 {
		if _, _, err := m.Holder(t.Context(), "k"); err == nil {
			return
		}
	}
	t.Fatal("the server cannot be reached")
}

// One lease after the other, each with another end.
func TestMetricsCountWhatHappensToLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link, theirs := bubble.NewLink(server), bubble.NewLink(server)
		metrics, registry := redlockprom.New(redlockprom.Config{}), prometheus.NewPedanticRegistry()
		must.Succeed(t, registry.Register(metrics))
		want(t, registry, nil)
		m := manager(t, link, redlock.Config{Observer: metrics, Attempts: 1, Expiry: 10 * time.Second})
		other := manager(t, theirs, redlock.Config{}).NewLock("k")
		l := m.NewLock("k")
		ctx := t.Context()

		must.Succeed(t, l.TryLock(ctx))
		time.Sleep(time.Second)
		must.Succeed(t, l.Extend(ctx, 10*time.Second))
		want(t, registry, map[string]float64{
			"held": 1, "acquire_duration_seconds acquired": 1, "renewal_duration_seconds": 1,
		})
		must.Succeed(t, l.Unlock(ctx))

		must.Succeed(t, other.TryLock(ctx))
		if err := l.TryLock(ctx); !errors.Is(err, redlock.ErrNotAcquired) {
			t.Fatal(err)
		}
		got := make(chan error)
		go func() { got <- l.Lock(ctx) }()
		time.Sleep(2 * time.Second)
		if v := scrape(t, registry)["waiting"]; v != 1 {
			t.Errorf("%v calls of Lock are waiting, want 1", v)
		}
		must.Succeed(t, other.Unlock(ctx))
		must.Succeed(t, <-got)
		server.FlushAll()
		if err := l.Unlock(ctx); !errors.Is(err, redlock.ErrLockLost) {
			t.Fatal(err)
		}

		must.Succeed(t, l.TryLock(ctx))
		server.FlushAll()
		_ = l.Extend(ctx, time.Minute) // gone
		must.Succeed(t, l.TryLock(ctx))
		<-l.Lost()      // expired
		synctest.Wait() // its key is released in the background
		must.Succeed(t, l.TryLock(ctx))
		link.Silence()
		_ = l.Extend(ctx, time.Minute) // unreachable
		if err := l.TryLock(ctx); !errors.Is(err, redlock.ErrNotAcquired) {
			t.Fatal(err)
		}
		reconnect(t, link, m)
		server.FlushAll()

		renewed := m.NewLock("renewed", redlock.WithAutoRenew(time.Second))
		must.Succeed(t, renewed.TryLock(ctx))
		time.Sleep(500 * time.Millisecond)
		link.Silence()
		time.Sleep(1100 * time.Millisecond) // one attempt is over
		reconnect(t, link, m)
		time.Sleep(900 * time.Millisecond)
		timed, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		if err := m.NewLock("renewed").Lock(timed); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		link.Silence()
		if err := renewed.Unlock(ctx); err == nil {
			t.Fatal("released without Redis")
		}
		link.Mend()

		v := scrape(t, registry)
		for key, want := range map[string]float64{
			"held": 0, "waiting": 0, "events_dropped_total": 0,
			"acquire_duration_seconds acquired":  6,
			"acquire_duration_seconds contended": 1,
			"acquire_duration_seconds failed":    1,
			"acquire_duration_seconds cancelled": 1,
			"wait_duration_seconds":              2,
			"wait_duration_seconds sum":          2.1,
			"renewals_missed_total":              1,
			"losses_total gone":                  1,
			"losses_total expired":               1,
			"losses_total unreachable":           1,
			"release_duration_seconds released":  1,
			"release_duration_seconds gone":      1,
			"release_duration_seconds failed":    1,
			"held_duration_seconds":              6,
		} {
			if d := v[key] - want; d < -.05 || d > .05 {
				t.Errorf("%s is %v, want %v", key, v[key], want)
			}
		}
		families, err := registry.Gather()
		must.Succeed(t, err)
		if problems, err := promlint.NewWithMetricFamilies(families).Lint(); len(problems) != 0 || err != nil {
			t.Errorf("the linter says %v, %v", problems, err)
		}
	})
}

// A release that misses a minority.
func TestMetricsTellIncompleteReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		metrics, registry := redlockprom.New(redlockprom.Config{}), prometheus.NewPedanticRegistry()
		must.Succeed(t, registry.Register(metrics))
		var nodes []redlock.Node
		var links []*bubble.Link
		for range 3 {
			server, _ := bubble.Redis(t)
			link := bubble.NewLink(server)
			links, nodes = append(links, link), append(nodes, link.Client(t))
		}
		m, err := redlock.NewRedlock(nodes, redlock.Config{Observer: metrics})
		must.Succeed(t, err)
		defer m.Close()
		l := m.NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait() // all three have it
		links[2].Silence()
		if err := l.Unlock(t.Context()); err == nil || errors.Is(err, redlock.ErrLockLost) {
			t.Fatal(err)
		}
		if v := scrape(t, registry); v["release_duration_seconds incomplete"] != 1 || v["held"] != 0 {
			t.Errorf("%v", v)
		}
	})
}

func TestNamesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		metrics, registry := redlockprom.New(redlockprom.Config{
			Name:     func(key string) string { kind, _, _ := strings.Cut(key, ":"); return kind },
			MaxNames: 3,
		}), prometheus.NewPedanticRegistry()
		must.Succeed(t, registry.Register(metrics))
		m := manager(t, bubble.NewLink(server), redlock.Config{Observer: metrics})
		for _, kind := range []string{"orders", "bad\xffname", "users", "orders", "carts", "lists"} {
			for i := range 10 {
				must.Succeed(t, m.NewLock(fmt.Sprint(kind, ":", time.Now().UnixNano(), i)).TryLock(t.Context()))
			}
			time.Sleep(time.Nanosecond)
		}
		v := scrape(t, registry)
		for key, want := range map[string]float64{"held orders": 20, "held bad\uFFFDname": 10, "held users": 10, "held other": 20} {
			if v[key] != want {
				t.Errorf("%s is %v, want %v", key, v[key], want)
			}
		}
		families, err := registry.Gather()
		must.Succeed(t, err)
		series := 0
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if series++; m.Histogram != nil {
					series += len(m.Histogram.GetBucket()) + 2 // the bucket of all, and the sum; the count is counted
				}
			}
		}
		if most := 4*200 + 1; series > most {
			t.Errorf("4 names have %d time series, more than %d", series, most)
		}
	})
}
