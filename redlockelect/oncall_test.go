package redlockelect

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// sumOf returns the sum of all series of a gauge or a counter, or -1 if there are none.
func sumOf(t *testing.T, registry *prometheus.Registry, name string) (sum float64) {
	t.Helper()
	families, err := registry.Gather()
	must.Succeed(t, err)
	for _, family := range families {
		if family.GetName() != "redlock_leader_election_"+name {
			continue
		}
		for _, m := range family.GetMetric() {
			sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
		return sum
	}
	return -1
}

func (w *world) wantMetric(registry *prometheus.Registry, name string, want float64) {
	w.t.Helper()
	if got := sumOf(w.t, registry, name); got != want {
		w.t.Errorf("%s is %v, want %v", name, got, want)
	}
}

func TestMetricsOutlastTheTermsOfALoop(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		registry := prometheus.NewRegistry()
		first := w.startLeader(loops, func(p *process) { p.elector.Registerer = registry })
		w.wantMetric(registry, "master_status", 1)
		first.by.lacksAPI.Store(true)
		time.Sleep(w.lease)
		w.wantMetric(registry, "store_missing", 1)
		first.by.toRedis.Cut()
		time.Sleep(time.Minute)
		w.wantMetric(registry, "master_status", 0)
		first.by.lacksAPI.Store(false)
		w.takeover(first)
		w.wantMetric(registry, "master_status", 1)
		w.wantMetric(registry, "losses_total", 1)
		first.by.cancel()
		<-first.by.exited
		synctest.Wait()
		w.wantMetric(registry, "master_status", -1)
	})
}

func TestMetricShowsAFollowerWithoutRedis(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		registry, first := prometheus.NewRegistry(), w.startLeader(releases)
		follower := w.start('b', func(p *process) { p.elector.Registerer = registry })
		for _, step := range []struct {
			change func()
			want   float64
		}{
			{func() {}, 0},
			{follower.toRedis.Cut, 1},
			{follower.toRedis.Mend, 0},
			{follower.toRedis.Cut, 1},
			{first.by.cancel, 0}, // It leads now, and store_missing takes over.
		} {
			step.change()
			time.Sleep(w.lease)
			w.wantMetric(registry, "follower_lacks_redis", step.want)
		}
	})
}

func TestMistakesAreLoggedOnce(t *testing.T) {
	const ignored, endless = `"variable"="REDLOCK_LEASE_DURATION"`, "can never end"
	t.Setenv("REDLOCK_LEASE_DURATION", "4s")
	inWorld(t, usual, func(w *world) {
		first := w.startLeader(loops)
		p := first.by
		if p.hasLogged(endless) {
			w.t.Error("a context with a cancellation is reported")
		}
		p.cancel()
		<-p.exited
		for range 2 {
			w.run(p, func(context.Context) { p.runOrDie(context.Background(), p.config) })
			p.lacksAPI.Store(false)
			w.nextTerm()
			p.kill()
			<-p.exited
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if log := p.log.String(); strings.Count(log, ignored) != 1 || strings.Count(log, endless) != 1 {
			w.t.Errorf("the log is:\n%s", log)
		}
	})
}
