package shards

import "github.com/prometheus/client_golang/prometheus"

// metrics are the metrics of one member, as one collector.
type metrics struct {
	moves prometheus.Counter
	all   []prometheus.Collector
}

func newMetrics(m *Member) *metrics {
	labels := prometheus.Labels{"name": m.cfg.Namespace + "/" + m.cfg.Name}
	gauge := func(name, help string, count func() int) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Subsystem: "redlock_shards", Name: name, ConstLabels: labels, Help: help,
		}, func() float64 { return float64(count()) })
	}
	moves := prometheus.NewCounter(prometheus.CounterOpts{
		Subsystem: "redlock_shards", Name: "moves_total", ConstLabels: labels,
		Help: "Shards that this member has handed over because they were reassigned. 'name' is the group.",
	})
	return &metrics{moves, []prometheus.Collector{
		moves,
		gauge("owned", "Shards that this member leads. 'name' is the group.",
			func() int { return len(m.Assignment().Owned) }),
		gauge("wanted", "Shards that are assigned to this member. 'name' is the group.",
			m.countAssigned),
		gauge("unled", "Shards without a leader, as far as this member knows. 'name' is the group.",
			m.countUnled),
		gauge("stopping_seconds", "Longest time since Work was told to stop, while it has not returned. 'name' is the group.",
			func() int { _, d := m.slowestToStop(); return int(d.Seconds()) }),
	}}
}

// countAssigned does not compare identities, because they need not be unique.
func (m *Member) countAssigned() (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for shard := range m.view.assigned {
		if m.view.isAssigned(shard) {
			n++
		}
	}
	return n
}

func (m *Member) countUnled() (n int) {
	for _, leader := range m.Assignment().Leaders {
		if leader == "" {
			n++
		}
	}
	return n
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.all {
		c.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(ch)
	}
}
