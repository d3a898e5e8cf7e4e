// Package leadermetrics has the metrics of elections.
package leadermetrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/redlock"
)

// Metrics are the Prometheus metrics of one candidate. All methods of a nil *Metrics do nothing.
type Metrics struct {
	all         []prometheus.Collector
	transitions prometheus.Counter
	renewals    prometheus.Histogram
	losses      *prometheus.CounterVec
}

const subsystem = "redlock_leader_election"

// New returns the metrics of an election. stopping may be nil.
// leading returns the Lock of the current term, or nil. Gauges are computed when they are collected.
func New(election string, stopping func() time.Duration, leading func() *redlock.Lock) *Metrics {
	labels := prometheus.Labels{"name": election}
	gauge := func(name, help string, value func(*redlock.Lock) float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Subsystem: subsystem, Name: name, ConstLabels: labels, Help: help,
		}, func() float64 {
			if t := leading(); t != nil {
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
	for _, reason := range []redlock.LossReason{redlock.LossExpired, redlock.LossUnreachable, redlock.LossGone} {
		m.losses.WithLabelValues(string(reason))
	}
	m.all = []prometheus.Collector{
		gauge("master_status", "1 while this candidate leads, 0 otherwise. 'name' is the election.",
			func(*redlock.Lock) float64 { return 1 }),
		gauge("epoch", "Epoch of this candidate's term, 0 while it does not lead. 'name' is the election.",
			func(t *redlock.Lock) float64 { return float64(t.FencingToken()) }),
		gauge("validity_seconds", "Time for which this candidate's lease can be relied on if it is not renewed, 0 without one. 'name' is the election.",
			func(t *redlock.Lock) float64 { return max(0, time.Until(t.ValidUntil()).Seconds()) }),
		m.transitions, m.renewals, m.losses,
	}
	if stopping != nil {
		m.all = append(m.all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Subsystem: subsystem, Name: "stopping_seconds", ConstLabels: labels,
			Help: "Time since the work was told to stop, while it has not returned. 'name' is the election.",
		}, func() float64 { return stopping().Seconds() }))
	}
	return m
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

func (m *Metrics) Register(r prometheus.Registerer) error {
	if m == nil {
		return nil
	}
	return r.Register(m)
}

func (m *Metrics) Unregister(r prometheus.Registerer) {
	if m != nil {
		r.Unregister(m)
	}
}

func (m *Metrics) CountTransition() {
	if m != nil {
		m.transitions.Inc()
	}
}

func (m *Metrics) ObserveRenewal(d time.Duration) {
	if m != nil {
		m.renewals.Observe(d.Seconds())
	}
}

func (m *Metrics) CountLoss(reason redlock.LossReason) {
	if m != nil {
		m.losses.WithLabelValues(string(reason)).Inc()
	}
}
