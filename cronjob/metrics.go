package cronjob

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// counts are the values of a job's metrics.
type counts struct {
	lastSuccess    atomic.Int64 // in seconds since 1970
	lateness       atomic.Int64 // a time.Duration
	missed, failed atomic.Int64
	blocked        atomic.Bool
	suspended      atomic.Bool
	nextTick       atomic.Pointer[time.Time] // zero if there is none
	stoppingSince  atomic.Pointer[time.Time] // nil unless a run has outlived its context
}

func (c *counts) stopping() time.Duration {
	if since := c.stoppingSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

func (c *counts) overdue(now time.Time) time.Duration {
	if next := c.nextTick.Load(); !next.IsZero() {
		return max(now.Sub(*next), 0)
	}
	return 0
}

// collector has the metrics of one job.
type collector struct{ *worker }

func (c collector) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, ch) }

func (c collector) Collect(ch chan<- prometheus.Metric) {
	w := c.worker
	labels := prometheus.Labels{"name": w.name}
	send := func(name, help string, kind prometheus.ValueType, value float64) {
		ch <- prometheus.MustNewConstMetric(prometheus.NewDesc("redlock_cron_"+name, help+" 'name' is the job.", nil, labels), kind, value)
	}
	n := &w.counts
	send("last_success_timestamp_seconds", "End of the last run that succeeded on any replica, or 0.", prometheus.GaugeValue, float64(n.lastSuccess.Load()))
	send("lateness_seconds", "Time from the tick of the last run to its start.", prometheus.GaugeValue, time.Duration(n.lateness.Load()).Seconds())
	send("missed_total", "Ticks that this replica has recorded as missed.", prometheus.CounterValue, float64(n.missed.Load()))
	send("failed_total", "Runs that this replica has recorded as failed.", prometheus.CounterValue, float64(n.failed.Load()))
	send("blocked", "1 while Redis, the FenceFloor or an election keeps this replica from doing what is due.", prometheus.GaugeValue, oneIf(n.blocked.Load()))
	send("suspended", "1 while the ticks are skipped on purpose.", prometheus.GaugeValue, oneIf(n.suspended.Load()))
	send("overdue_seconds", "Time for which the next tick has been due without beginning, or 0.", prometheus.GaugeValue, n.overdue(w.s.now()).Seconds())
	send("stopping_seconds", "Time for which a run has outlived its context, or 0.", prometheus.GaugeValue, n.stopping().Seconds())
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
