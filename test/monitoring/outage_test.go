//go:build long

package monitoring

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// The outage begins just too late for a scrape, which is the worst case.
const scrapeInterval, outageStart = 30 * time.Second, 52 * time.Second

// leadThroughOutage runs a leader with OrLease and the default durations until it stops. It returns the values of each gauge, one for
// each scrape. It needs a bubble.
func leadThroughOutage(t *testing.T, outage leaseserver.Fate) (series map[string][]string, lasted time.Duration) {
	begin := time.Now()
	server, client := bubble.Redis(t)
	memredis.GiveID(server)
	manager, err := redlock.NewSingle(client())
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	api := &leaseserver.Client{Server: new(leaseserver.Server), Fate: func(leaseserver.Request) leaseserver.Fate {
		if time.Since(begin) < outageStart {
			return leaseserver.Fate{}
		}
		return outage
	}}
	lock, err := resourcelock.New(resourcelock.Config{Manager: manager, Namespace: "ns", Name: "a", OrLease: &resourcelock.Lease{Client: api}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := lock.Context(logr.NewContext(t.Context(), logr.Discard()))
	defer cancel()
	var scraping sync.WaitGroup
	scraping.Go(func() { series = scrapeGauges(ctx, lock.Collector()) })
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
	})
	scraping.Wait()
	return series, time.Since(begin)
}

func scrapeGauges(ctx context.Context, c prometheus.Collector) map[string][]string {
	registry, series := prometheus.NewRegistry(), make(map[string][]string)
	registry.MustRegister(c)
	for ; ctx.Err() == nil; backoff.Sleep(ctx, scrapeInterval) {
		families, _ := registry.Gather()
		for _, family := range families {
			for _, m := range family.Metric {
				if m.Gauge == nil {
					continue
				}
				var labels []string
				for _, l := range m.Label {
					labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
				}
				name := family.GetName() + "{" + strings.Join(labels, ",") + "}"
				series[name] = append(series[name], fmt.Sprint(m.Gauge.GetValue()))
			}
		}
	}
	return series
}

const outageTest = `rule_files: [%q]
evaluation_interval: %[2]v
tests:
  - interval: %[2]v
    input_series: [%s]
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: %v
        exp_samples:
          - {labels: 'ALERTS{alertname="LeaderOnOneStore",alertstate="firing",name="ns/a",severity="critical",store="lease"}', value: 1}
`

func TestOutageOfTheAPIServerAlertsHalfAMinuteBeforeTheTermEnds(t *testing.T) {
	rules, err := filepath.Abs(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	for name, outage := range map[string]leaseserver.Fate{"refused": {Refusal: syscall.ECONNREFUSED}, "silent": {RequestDelay: leaseserver.Never}} {
		var series map[string][]string
		var lasted time.Duration
		synctest.Test(t, func(t *testing.T) { series, lasted = leadThroughOutage(t, outage) })
		var input []string
		for name, values := range series {
			input = append(input, fmt.Sprintf("{series: '%s', values: '%s'}", name, strings.Join(values, " ")))
		}
		file := filepath.Join(t.TempDir(), name+".yaml")
		text := fmt.Appendf(nil, outageTest, rules, scrapeInterval, strings.Join(input, ", "), (lasted - 30*time.Second).Truncate(time.Second))
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		promtool(t, "test", "rules", file)
	}
}
