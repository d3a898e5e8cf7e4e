package report

import (
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

func TestMetricsAggregateRounds(t *testing.T) {
	columns := []Column{
		{"time", "ns/op", Median, Time}, {"to the floor", "ns/op", Ratio, Times}, {"lost", "lost", Worst, Count},
		{"p50", "lock", P50, Time}, {"p99", "lock", P99, Time}, {"missing", "other", Median, Count},
	}
	samples := make([]float64, 200)
	for i := range samples {
		samples[i] = float64(i + 1)
	}
	of := Measured{
		Values:  []map[string]float64{{"ns/op": 30, "lost": 0}, nil, {"ns/op": 10, "lost": 7}, {"ns/op": 90, "lost": 2}},
		Samples: map[string][]float64{"lock": samples},
	}
	floor := Measured{Values: []map[string]float64{{"ns/op": 10}, {"ns/op": 10}, {"ns/op": 5}, {"ns/op": 60}}}
	want := map[string]float64{"time": 30, "to the floor": 2, "lost": 7, "p50": 100, "p99": 198}
	if got := Metrics(columns, of, floor); !maps.Equal(got, want) {
		t.Errorf("the metrics are %v, want %v", got, want)
	}
}

// measured returns a report with one metric of one contender in each scenario.
func measured(s *Scenario, values map[string]float64) *Scenario {
	for name, v := range values {
		s.Contenders = append(s.Contenders, &Contender{Name: name, Metrics: map[string]float64{s.Columns[0].Head: v}})
	}
	return s
}

func TestCheckComparesWithLimits(t *testing.T) {
	const ours = contender.Ours
	healthy := func(v float64) *Scenario {
		return measured(&Scenario{Name: "redlock", Columns: []Column{{Head: "unlock p50", Unit: Time}}}, map[string]float64{ours: v})
	}
	one := func(name, head string, values map[string]float64) *Scenario {
		return measured(&Scenario{Name: name, Columns: []Column{{Head: head}}}, values)
	}
	timed := func(name, head, contender string, v float64) *Scenario {
		return measured(&Scenario{Name: name, Columns: []Column{{Head: head, Unit: Time}}}, map[string]float64{contender: v})
	}
	for _, c := range []struct {
		what           string
		scenarios      []*Scenario
		scenario, head string
		met, failed    bool
	}{
		{"a ratio at its limit", []*Scenario{one("pairs-1", "to the floor", map[string]float64{ours: 1.3})}, "pairs-1", "to the floor", true, false},
		{"a ratio above it", []*Scenario{one("pairs-1", "to the floor", map[string]float64{ours: 1.94})}, "pairs-1", "to the floor", false, false},
		{"a ratio above it by more than half", []*Scenario{one("pairs-1", "to the floor", map[string]float64{ours: 1.96})}, "pairs-1", "to the floor", false, true},
		{"a ratio above it, but not above redsync's", []*Scenario{one("pairs-1", "to the floor", map[string]float64{ours: 1.5, contender.Redsync: 1.5})}, "pairs-1", "to the floor", true, false},
		{"what was not measured", []*Scenario{one("pairs-1", "time", map[string]float64{ours: 1})}, "pairs-1", "to the floor", false, true},
		{"no lost lease", []*Scenario{one("leases", "lost", map[string]float64{ours: 0})}, "leases", "lost", true, false},
		{"one lost lease", []*Scenario{one("leases", "lost", map[string]float64{ours: 1})}, "leases", "lost", false, true},
		{"as fast as the best peer", []*Scenario{one("slow-pairs", "pairs per second", map[string]float64{ours: 900, contender.Redsync: 900, contender.Redislock: 500, contender.Floor: 5000})}, "slow-pairs", "pairs per second", true, false},
		{"not as fast", []*Scenario{one("slow-pairs", "pairs per second", map[string]float64{ours: 700, contender.Redsync: 900})}, "slow-pairs", "pairs per second", false, false},
		{"slower by more than half", []*Scenario{one("slow-pairs", "pairs per second", map[string]float64{ours: 599, contender.Redsync: 900})}, "slow-pairs", "pairs per second", false, true},
		{"no peer to compare with", []*Scenario{one("slow-pairs", "pairs per second", map[string]float64{ours: 700})}, "slow-pairs", "pairs per second", false, true},
		{"a fault that doubles the time", []*Scenario{healthy(1 * ms), one("redlock-silent", "unlock p50", map[string]float64{ours: 2 * ms})}, "redlock-silent", "unlock p50", true, false},
		{"a fault that costs too much", []*Scenario{healthy(1 * ms), one("redlock-silent", "unlock p50", map[string]float64{ours: 3.1 * ms})}, "redlock-silent", "unlock p50", false, true},
		{"a slow handover", []*Scenario{timed("pairs-1", "time", contender.Floor, 0.085*ms), timed("handover-1", "p50", ours, 1.3*ms)}, "handover-1", "p50", false, true},
		{"a slow handover on a slow machine", []*Scenario{timed("pairs-1", "time", contender.Floor, 0.17*ms), timed("handover-1", "p50", ours, 2.3*ms)}, "handover-1", "p50", false, false},
		{"one that is slower still", []*Scenario{timed("pairs-1", "time", contender.Floor, 0.17*ms), timed("handover-1", "p50", ours, 2.5*ms)}, "handover-1", "p50", false, true},
	} {
		v := find(t, &Report{Scenarios: c.scenarios}, c.scenario, c.head)
		if v == nil || v.Met != c.met || v.Failed != c.failed {
			t.Errorf("%s: the verdict is %+v, want met %v, failed %v", c.what, v, c.met, c.failed)
		}
	}
	alone := one("redlock-silent", "unlock p50", map[string]float64{ours: 1})
	if v := find(t, &Report{Scenarios: []*Scenario{alone}}, "redlock-silent", "unlock p50"); v != nil {
		t.Errorf("a limit without the scenario that it is compared with has the verdict %+v", v)
	}
}

func find(t *testing.T, r *Report, scenario, metric string) *Verdict {
	t.Helper()
	for _, v := range r.Check() {
		if v.Scenario == scenario && v.Metric == metric && v.Contender == contender.Ours {
			return &v
		}
	}
	return nil
}

// A contender that failed in one round has not met the limit.
func TestFailureIsNoResult(t *testing.T) {
	s := measured(&Scenario{Name: "leases", Columns: []Column{{Head: "lost"}}}, map[string]float64{contender.Ours: 0})
	s.Contenders[0].Error = "exit status 1"
	r := new(Report)
	r.Add(s)
	if v := find(t, r, "leases", "lost"); v == nil || !v.Failed {
		t.Errorf("the verdict is %+v, want failed", v)
	}
	var text strings.Builder
	if err := r.WriteVerdicts(&text); err == nil || !strings.Contains(text.String(), "FAILED") {
		t.Errorf("the verdicts are accepted: %v\n%s", err, text.String())
	}
}

// Only a limit that was missed in every run has failed.
func TestRunsTogetherMeetTheLimits(t *testing.T) {
	run := func(lost, notAcquired float64) *Scenario {
		metrics := map[string]float64{"lost": lost, "not acquired": notAcquired}
		return &Scenario{Name: "far-leases", Contenders: []*Contender{{Name: contender.Ours, Metrics: metrics}}}
	}
	for _, c := range []struct {
		what   string
		runs   []*Scenario
		failed bool
	}{
		{"one run that misses a limit", []*Scenario{run(0, 1)}, true},
		{"each limit missed once", []*Scenario{run(0, 1), run(1, 0)}, false},
		{"each limit missed once, and both at last", []*Scenario{run(0, 1), run(1, 0), run(1, 1)}, false},
		{"one limit missed in every run", []*Scenario{run(1, 1), run(1, 0), run(1, 0)}, true},
	} {
		r := new(Report)
		for _, s := range c.runs {
			r.Add(s)
		}
		if failed := r.Failed("far-leases"); failed != c.failed {
			t.Errorf("%s: failed is %v, want %v", c.what, failed, c.failed)
		}
		if err := r.WriteVerdicts(io.Discard); (err != nil) != c.failed {
			t.Errorf("%s: the verdicts end with %v, want an error: %v", c.what, err, c.failed)
		}
		if len(r.Scenarios) != 1 || r.Scenarios[0] != c.runs[len(c.runs)-1] {
			t.Errorf("%s: the report does not have the last run only", c.what)
		}
	}
}

func TestFormat(t *testing.T) {
	for _, c := range []struct {
		unit Unit
		v    float64
		want string
	}{
		{Time, 85_400, "85 us"}, {Time, 1.53e6, "1.5 ms"}, {Time, 411e6, "411 ms"}, {Time, 2.25e9, "2.2 s"},
		{Times, 0.583, "0.58x"}, {Times, 1.1, "1.10x"}, {Times, 31.6, "31.6x"},
		{Bytes, 2560, "2.5 KiB"}, {Bytes, 14 << 10, "14 KiB"},
		{Fraction, 0.001, "0.00"}, {Fraction, 9, "9.0"}, {Fraction, 2690.4, "2690"}, {Count, 101.4, "101"},
	} {
		if got := c.unit.Format(c.v); got != c.want {
			t.Errorf("%v as %s is %q, want %q", c.v, c.unit, got, c.want)
		}
	}
}

func TestReplacePart(t *testing.T) {
	page := "before\n" + beginMark + "\nold\n" + endMark + "\nafter\n"
	got, err := replacePart(page, beginMark, "new")
	if want := "before\n" + beginMark + "\n\nnew\n" + endMark + "\nafter\n"; got != want || err != nil {
		t.Errorf("the page is %q, %v, want %q", got, err, want)
	}
	if again, err := replacePart(got, beginMark, "new"); again != got || err != nil {
		t.Errorf("the second time the page is %q, %v", again, err)
	}
	for _, page := range []string{"", beginMark, endMark + "\n" + beginMark} {
		if _, err := replacePart(page, beginMark, "new"); err == nil {
			t.Errorf("%q is accepted", page)
		}
	}
}

func TestPageKeepsWhatWasNotMeasuredAgain(t *testing.T) {
	one := func(value float64, names ...string) *Report {
		r := &Report{Environment: Environment{Machine: "this"}}
		for _, name := range names {
			r.Scenarios = append(r.Scenarios, measured(&Scenario{Name: name, Columns: []Column{{Head: "lost"}}}, map[string]float64{contender.Ours: value}))
		}
		return r
	}
	shown := one(1, "a", "c", "no longer")
	merged, err := shown.replacedBy(one(2, "b", "c"), []string{"a", "b", "c", "d"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range merged.Scenarios {
		got = append(got, s.Name+s.row(s.Contenders[0])[0])
	}
	if want := []string{"a1", "b2", "c2"}; !slices.Equal(got, want) {
		t.Errorf("the page shows %v, want %v", got, want)
	}
	next := one(2, "b")
	next.Environment.Machine = "another"
	if _, err := shown.replacedBy(next, []string{"a", "b"}); err == nil {
		t.Error("results of two machines stand side by side")
	}
}

func TestPageShowsTheReasonForAMissedLimit(t *testing.T) {
	s := measured(&Scenario{Name: "pairs-64", Title: "pairs", Columns: []Column{{Head: "to the floor", Unit: Times}}}, map[string]float64{contender.Ours: 0.9})
	r := &Report{Scenarios: []*Scenario{s}}
	if page := r.markdown("dir", nil); !strings.Contains(page, "**missed**") || !strings.Contains(page, "not known yet") {
		t.Errorf("the page does not ask for a reason:\n%s", page)
	}
	names := make(map[limitName]bool)
	for _, l := range limits {
		names[l.name()] = true
	}
	for name := range reasons {
		if !names[name] {
			t.Errorf("there is a reason for %v, which is no limit", name)
		}
	}
}

func TestElectionTableComparesWithEtcd(t *testing.T) {
	r := new(Report)
	for _, name := range []string{"elections-handover-3", "elections-handover-100"} {
		r.Add(measured(&Scenario{Name: name, Columns: []Column{{Head: "p50", Unit: Time}}},
			map[string]float64{contender.OursElection: 3 * ms, contender.OursFenced: 1 * ms, contender.Etcd: 2 * ms}))
	}
	want := "--- |\n| handover p50, 3 candidates | 3.0 ms | 1.0 ms | 2.0 ms | no result | ≤ 2.0 ms (1x etcd): **missed** |\n" +
		"| handover p50, 100 candidates | 3.0 ms | 1.0 ms | 2.0 ms | no result | ≤ 3.0 ms (1.5x etcd): met |\n"
	if got := r.electionTable(); !strings.HasSuffix(got, want) {
		t.Errorf("the table is\n%s\nwant it to end with\n%s", got, want)
	}
}

func TestPlotDrawsEveryContender(t *testing.T) {
	s := measured(&Scenario{Name: "leases", Columns: []Column{{Head: "CPU to the floor", Unit: Times}}},
		map[string]float64{contender.Floor: 1, contender.Ours: 4, contender.Redsync: 16})
	s.Contenders = append(s.Contenders, &Contender{Name: contender.Redislock, Error: "exit status 1"})
	r := &Report{Scenarios: []*Scenario{s}}
	for _, p := range plots {
		if p.file != "leases-cpu.svg" {
			continue
		}
		svg := r.draw(p)
		for _, want := range []string{`width="420.0"`, `width="105.0"`, ">16.0x<", ">failed<", ">go-redlock<"} {
			if !strings.Contains(svg, want) {
				t.Errorf("the plot lacks %s:\n%s", want, svg)
			}
		}
	}
	if svg := new(Report).draw(plots[0]); svg != "" {
		t.Errorf("a plot of nothing is %s", svg)
	}
}
