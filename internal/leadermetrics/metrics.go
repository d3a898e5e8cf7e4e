// Package leadermetrics has the metrics of elections.
package leadermetrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Metrics are the Prometheus metrics of one candidate.
type Metrics struct {
	all         []prometheus.Collector
	transitions prometheus.Counter
	renewals    prometheus.Histogram
	losses      *prometheus.CounterVec
}

const subsystem = "redlock_leader_election"

// Attach gives c its metrics, and returns them. Gauges are computed when they are collected.
func Attach(c *candidate.Candidate) *Metrics { return AttachAfter(c, nil) }

// AttachAfter is Attach for a candidate that goes on with the counters of an earlier one. earlier may be nil.
func AttachAfter(c *candidate.Candidate, earlier *Metrics) *Metrics {
	labels := prometheus.Labels{"name": c.Election}
	gauge := func(name, help string, value func(*candidate.Term) float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Subsystem: subsystem, Name: name, ConstLabels: labels, Help: help,
		}, func() float64 {
			if t := c.Leading(); t != nil {
				return value(t)
			}
			return 0
		})
	}
	m := &Metrics{
		transitions: prometheus.NewCounter(prometheus.CounterOpts{
			Subsystem: subsystem, Name: "transitions_total", ConstLabels: labels,
			Help: "Changes of leader that this candidate has observed. 'name' is the election.",
		}),
		renewals: prometheus.NewHistogram(prometheus.HistogramOpts{
			Subsystem: subsystem, Name: "renewal_duration_seconds", ConstLabels: labels,
			Help:    "Time until a renewal of the lease was confirmed or given up, repetitions included. 'name' is the election.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},

			NativeHistogramBucketFactor:     1.1,
			NativeHistogramMaxBucketNumber:  100,
			NativeHistogramMinResetDuration: time.Hour,
		}),
		losses: prometheus.NewCounterVec(prometheus.CounterOpts{
			Subsystem: subsystem, Name: "losses_total", ConstLabels: labels,
			Help: "Terms of this candidate that ended by losing the lease. 'name' is the election; 'reason' is expired, unreachable or gone.",
		}, []string{"reason"}),
	}
	if earlier != nil {
		m.transitions, m.renewals, m.losses = earlier.transitions, earlier.renewals, earlier.losses
	}
	for _, reason := range []redlock.LossReason{redlock.LossExpired, redlock.LossUnreachable, redlock.LossGone} {
		m.losses.WithLabelValues(string(reason))
	}
	m.all = []prometheus.Collector{
		gauge("master_status", "1 while this candidate leads, 0 otherwise. 'name' is the election.",
			func(*candidate.Term) float64 { return 1 }),
		gauge("epoch", "Epoch of this candidate's term, 0 while it does not lead. 'name' is the election.",
			func(t *candidate.Term) float64 { return float64(t.Epoch) }),
		gauge("validity_seconds", "Time for which this candidate's lease can be relied on if it is not renewed, 0 without one. 'name' is the election.",
			func(t *candidate.Term) float64 { return max(0, time.Until(t.Lease.ValidUntil()).Seconds()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Subsystem: subsystem, Name: "stopping_seconds", ConstLabels: labels,
			Help: "Time since the work was told to stop, while it has not returned. 'name' is the election.",
		}, func() float64 { return c.Stopping().Seconds() }),
		m.transitions, m.renewals, m.losses,
	}
	c.Metrics = m
	return m
}

// AddStore adds the gauge for one of the two stores of a candidate. Call it before m is registered.
func (m *Metrics) AddStore(election, store string, isMissing func() bool) {
	m.addCondition(isMissing, prometheus.GaugeOpts{
		Subsystem: subsystem, Name: "store_missing", ConstLabels: prometheus.Labels{"name": election, "store": store},
		Help: "1 while this candidate leads on the other store alone, 0 otherwise. 'name' is the election; 'store' is lease or redis.",
	})
}

// AddFollower adds the gauge for a follower that has two stores. Call it before m is registered.
func (m *Metrics) AddFollower(election string, lacksRedis func() bool) {
	m.addCondition(lacksRedis, prometheus.GaugeOpts{
		Subsystem: subsystem, Name: "follower_lacks_redis", ConstLabels: prometheus.Labels{"name": election},
		Help: "1 while this candidate follows and cannot use Redis, 0 otherwise. 'name' is the election.",
	})
}

func (m *Metrics) addCondition(holds func() bool, opts prometheus.GaugeOpts) {
	m.all = append(m.all, prometheus.NewGaugeFunc(opts, func() float64 {
		if holds() {
			return 1
		}
		return 0
	}))
}

// NewReleasedEpoch returns the gauge by which a manager reports that the leader before it has not lost its lease.
func NewReleasedEpoch(election string) prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{
		Subsystem: subsystem, Name: "released_epoch", ConstLabels: prometheus.Labels{"name": election},
		Help: "Epoch of the term before this manager's, if its leader released the lease, 0 otherwise. 'name' is the election.",
	})
}

// Describe and Collect implement prometheus.Collector: the metrics are registered together or not at all.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.all {
		c.Describe(ch)
	}
}

func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(ch)
	}
}

func (m *Metrics) CountTransition() { m.transitions.Inc() }

func (m *Metrics) ObserveRenewal(d time.Duration) { m.renewals.Observe(d.Seconds()) }

func (m *Metrics) CountLoss(reason redlock.LossReason) {
	m.losses.WithLabelValues(string(reason)).Inc()
}
