// Package redlockprom exports lease metrics to Prometheus, through a redlock.Observer that is also a prometheus.Collector.
//
//	metrics := redlockprom.New(redlockprom.Config{})
//	prometheus.MustRegister(metrics)
//	manager, err := redlock.NewSingle(rdb, redlock.Config{Observer: metrics})
//
// One Metrics may observe several Managers, and is registered once. Elections have their own metrics: see election.Config.Registerer. Their
// leases are counted here as well if their Manager has this Observer.
package redlockprom

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Config tunes Metrics. The zero value of every field means its default.
type Config struct {
	// Name returns the "name" label for a lease key: usually the kind of lease, such as "orders" for "orders:42". Keep the cardinality low:
	// each name costs about 200 time series. It must be safe for concurrent use. Default: there is no such label, and all leases are
	// counted together.
	Name func(key string) string

	// MaxNames limits the number of distinct names. Leases with further names are counted under Other. Default: 100.
	MaxNames int
}

// Other is the name used once Config.MaxNames is reached.
const Other = "other"

// Metrics counts lease events. It is safe for concurrent use.
type Metrics struct {
	cfg Config

	all      []prometheus.Collector
	held     *prometheus.GaugeVec
	waiting  *prometheus.GaugeVec
	acquires *prometheus.HistogramVec
	waits    *prometheus.HistogramVec
	renewals *prometheus.HistogramVec
	misses   *prometheus.CounterVec
	losses   *prometheus.CounterVec
	releases *prometheus.HistogramVec
	tenures  *prometheus.HistogramVec
	dropped  prometheus.Counter

	mu    sync.Mutex
	names map[string]bool // names holds at most Config.MaxNames names, and Other.
}

var (
	quick = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}
	slow  = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}
	long  = []float64{.001, .01, .1, 1, 10, 60, 600, 3600, 6 * 3600, 24 * 3600}
)

// New returns Metrics, to be registered.
func New(cfg Config) *Metrics {
	if cfg.MaxNames <= 0 {
		cfg.MaxNames = 100
	}
	m := &Metrics{cfg: cfg, names: make(map[string]bool)}
	m.held = m.gauge("held", "Leases that are held.")
	m.waiting = m.gauge("waiting", "Calls of Lock that wait for a lease.")
	m.acquires = m.histogram("acquire_duration_seconds", "Time that TryLock and Lock took. 'result' is acquired, "+
		"contended (somebody else has the lease), failed (too few nodes answered) or cancelled.", slow, "result")
	m.waits = m.histogram("wait_duration_seconds", "Time for which calls of Lock that had to wait have waited.", slow)
	m.renewals = m.histogram("renewal_duration_seconds", "Time until a renewal was confirmed, repetitions included.", quick)
	m.misses = m.counter("renewals_missed_total", "Attempts at a renewal that too few nodes answered, and that were repeated.")
	m.losses = m.counter("losses_total", "Leases that were lost. 'reason' is expired (nothing renewed it), "+
		"unreachable (too few nodes confirmed a renewal) or gone (a majority did not have it any more).", "reason")
	m.releases = m.histogram("release_duration_seconds", "Time that Unlock took. 'result' is released, "+
		"incomplete (a minority of the nodes has not confirmed), gone (a majority did not have it any more) or failed.", quick, "result")
	m.tenures = m.histogram("held_duration_seconds", "Time for which leases that have ended were held.", long)
	m.dropped = prometheus.NewCounter(prometheus.CounterOpts{
		Namespace: namespace, Subsystem: subsystem, Name: "events_dropped_total",
		Help: "Events that are missing in these metrics: they came faster than they could be counted.",
	})
	m.all = append(m.all, m.dropped)
	if cfg.Name == nil {
		m.begin(nil)
	}
	return m
}

const namespace, subsystem = "redlock", "lease"

func (m *Metrics) gauge(name, help string) *prometheus.GaugeVec {
	return add(m, prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Namespace: namespace, Subsystem: subsystem, Name: name, Help: help,
	}, m.labels(nil)))
}

func (m *Metrics) counter(name, help string, labels ...string) *prometheus.CounterVec {
	return add(m, prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Subsystem: subsystem, Name: name, Help: help,
	}, m.labels(labels)))
}

func (m *Metrics) histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	return add(m, prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: namespace, Subsystem: subsystem, Name: name, Help: help, Buckets: buckets,

		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, m.labels(labels)))
}

// labels puts the label for the name before those that a metric has in any case.
func (m *Metrics) labels(own []string) []string {
	if m.cfg.Name == nil {
		return own
	}
	return append([]string{"name"}, own...)
}

func add[C prometheus.Collector](m *Metrics, c C) C {
	m.all = append(m.all, c)
	return c
}

// Describe is part of prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.all {
		c.Describe(ch)
	}
}

// Collect is part of prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(ch)
	}
}
