// Package report stores results, formats them, and compares them with their limits.
package report

import (
	"math"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/stat"
)

// Report is one run.
type Report struct {
	Environment Environment
	Scenarios   []*Scenario
}

// Scenario has the results of one scenario.
type Scenario struct {
	Name       string
	Date       string
	Machine    string `json:",omitempty"` // It is empty for the machine of the Report.
	Load       string // average of the machine before, of one minute
	Rounds     int
	Servers    []string `json:",omitempty"` // the versions of etcd and kube-apiserver, which other scenarios do not need
	Columns    []Column
	Contenders []*Contender
}

// Begin returns a scenario without results, with the date and the load of the machine.
func Begin(name string, rounds int, columns []Column) *Scenario {
	return &Scenario{Name: name, Date: time.Now().UTC().Format(time.DateOnly), Load: load(), Rounds: rounds, Columns: columns}
}

// Add adds the results of a scenario, in place of its earlier ones.
func (r *Report) Add(s *Scenario) {
	r.Scenarios = slices.DeleteFunc(r.Scenarios, func(other *Scenario) bool { return other.Name == s.Name })
	r.Scenarios = append(r.Scenarios, s)
}

// Contender has the results of one contender.
type Contender struct {
	Name    string
	Error   string             `json:",omitempty"` // of the last round that failed
	Metrics map[string]float64 // by the heads of the columns
}

// Column is one metric of a scenario.
type Column struct {
	Head string
	Key  string `json:"-"` // of what was measured
	How  How    `json:"-"` // the values of the rounds become one
	Unit Unit
}

// How is the way to aggregate the values of all rounds.
type How string

// The ways to aggregate.
const (
	Median How = "median"
	Ratio  How = "median of the rounds' ratios to the floor"
	Worst  How = "maximum"
	P50    How = "p50 of all rounds"
	P99    How = "p99 of all rounds"
)

// Measured has the results of one contender for all rounds. A failed round is empty.
type Measured struct {
	Values  []map[string]float64
	Samples map[string][]float64 // of all rounds
}

// Metrics computes the columns of a contender. Missing values are left out.
func Metrics(columns []Column, of, floor Measured) map[string]float64 {
	metrics := make(map[string]float64)
	for _, c := range columns {
		v := math.NaN()
		switch c.How {
		case Median:
			v = stat.Median(known(of.series(c.Key)))
		case Ratio:
			v = stat.Ratio(of.series(c.Key), floor.series(c.Key))
		case Worst:
			if values := known(of.series(c.Key)); len(values) > 0 {
				v = slices.Max(values)
			}
		case P50:
			v = stat.Percentile(of.Samples[c.Key], 50)
		case P99:
			v = stat.Percentile(of.Samples[c.Key], 99)
		}
		if !math.IsNaN(v) {
			metrics[c.Head] = v
		}
	}
	return metrics
}

// series returns one value of every round, NaN if it is missing.
func (m Measured) series(key string) []float64 {
	series := make([]float64, len(m.Values))
	for i, values := range m.Values {
		v, found := values[key]
		if !found {
			v = math.NaN()
		}
		series[i] = v
	}
	return series
}

func known(values []float64) []float64 { return slices.DeleteFunc(values, math.IsNaN) }

func (r *Report) scenario(name string) *Scenario {
	for _, s := range r.Scenarios {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// figure names one result. Its metric is the head of a column.
type figure struct{ scenario, contender, metric string }

// value returns a figure. A contender that failed in one round has none.
func (r *Report) value(f figure) (v float64, found bool) {
	s := r.scenario(f.scenario)
	if s == nil {
		return 0, false
	}
	for _, c := range s.Contenders {
		if c.Name == f.contender && c.Error == "" {
			v, found = c.Metrics[f.metric]
		}
	}
	return v, found
}

// unit returns the unit of a figure whose scenario was measured.
func (r *Report) unit(f figure) Unit {
	for _, c := range r.scenario(f.scenario).Columns {
		if c.Head == f.metric {
			return c.Unit
		}
	}
	return Count
}

func (r *Report) format(f figure) string {
	v, found := r.value(f)
	if !found {
		return "no result"
	}
	return r.unit(f).Format(v)
}
