package cronjob

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// counts are the values of a job's metrics.
type counts struct {
	gauges         atomic.Pointer[gauges]
	missed, failed atomic.Int64
	// stoppingSince is when the context of the current run ended. It is nil unless a run has outlived its context.
	stoppingSince atomic.Pointer[time.Time]
}

// gauges are the values that follow from a plan.
type gauges struct {
	// lastSuccess is a Unix time in seconds.
	lastSuccess int64
	lateness    time.Duration
	tickDue     time.Time
	isSuspended bool
	reason      runs.Reason
}

func (c *counts) load() gauges {
	if g := c.gauges.Load(); g != nil {
		return *g
	}
	return gauges{}
}

func (c *counts) show(s *runs.Summary) {
	g := gauges{max(s.LastSuccess.Unix(), 0), c.load().lateness, s.TickDue(), s.IsSuspended, s.Reason}
	if !s.Tick.IsZero() && !s.Triggered {
		g.lateness = s.Start.Sub(s.Tick) - s.Offset
	}
	c.gauges.Store(&g)
}

func (c *counts) stopping() time.Duration {
	if since := c.stoppingSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

func (g gauges) overdue(now time.Time) time.Duration {
	if g.tickDue.IsZero() {
		return 0
	}
	return max(now.Sub(g.tickDue), 0)
}

// collector has the metrics of one job.
type collector struct{ *worker }

func (c collector) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, ch) }

func (c collector) Collect(ch chan<- prometheus.Metric) {
	w := c.worker
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("redlock_cron_"+name, help+" 'name' is the job.", labels, prometheus.Labels{"name": w.name})
	}
	send := func(name, help string, kind prometheus.ValueType, value float64) {
		ch <- prometheus.MustNewConstMetric(describe(name, help), kind, value)
	}
	n, g := &w.counts, w.counts.load()
	send("last_success_timestamp_seconds", "End of the last run that succeeded on any replica, or 0.", prometheus.GaugeValue, float64(g.lastSuccess))
	send("lateness_seconds", "Time from the tick of the last run to its start.", prometheus.GaugeValue, g.lateness.Seconds())
	send("missed_total", "Ticks that this replica has recorded as missed.", prometheus.CounterValue, float64(n.missed.Load()))
	send("failed_total", "Runs that this replica has recorded as failed.", prometheus.CounterValue, float64(n.failed.Load()))
	send("blocked", "1 while the job cannot run on this replica.", prometheus.GaugeValue, oneIf(isBlocking(g.reason)))
	send("suspended", "1 while the ticks are skipped on purpose.", prometheus.GaugeValue, oneIf(g.isSuspended))
	send("overdue_seconds", "Time for which the next tick has been due without beginning, or 0.", prometheus.GaugeValue, g.overdue(w.s.now()).Seconds())
	send("stopping_seconds", "Time for which a run has outlived its context, or 0.", prometheus.GaugeValue, n.stopping().Seconds())
	problem := describe("problem", "1 while the job does not run as scheduled, with the 'reason'; otherwise 0.", "reason")
	ch <- prometheus.MustNewConstMetric(problem, prometheus.GaugeValue, oneIf(g.reason != ""), string(g.reason))
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
