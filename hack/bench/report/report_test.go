package report

import (
	"maps"
	"os"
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

// measured adds contenders with a value for the first column.
func measured(s *Scenario, values map[string]float64) *Scenario {
	for name, v := range values {
		s.Contenders = append(s.Contenders, &Contender{Name: name, Metrics: map[string]float64{s.Columns[0].Head: v}})
	}
	return s
}

func TestResultsAreJudgedByTheirLimits(t *testing.T) {
	const ours, etcd = contender.Ours, contender.Etcd
	one := func(name string, unit Unit, values map[string]float64) *Scenario {
		return measured(&Scenario{Name: name, Columns: []Column{{Head: "time", Unit: unit}}}, values)
	}
	result := figure{"a", ours, "time"}
	absolute, none := limit{figure: result, most: 2}, limit{figure: result}
	relative := limit{figure: result, most: 2, of: figure{"b", etcd, "time"}}
	slowMachine := one("pairs-1", Time, map[string]float64{contender.Floor: 2 * goalPair})
	for _, c := range []struct {
		what  string
		limit limit
		unit  Unit
		value float64
		other *Scenario
		want  verdict
	}{
		{"at the limit", absolute, Time, 2, nil, met},
		{"above it", absolute, Time, 3, nil, missed},
		{"above it by more than half", absolute, Time, 3.1, nil, failed},
		{"a time on a slow machine", absolute, Time, 6, slowMachine, missed},
		{"a ratio on a slow machine", absolute, Times, 6, slowMachine, failed},
		{"above a limit of 0", none, Count, 1, nil, failed},
		{"twice the other's", relative, Time, 10, one("b", Time, map[string]float64{etcd: 5}), met},
		{"four times the other's", relative, Time, 20, one("b", Time, map[string]float64{etcd: 5}), failed},
		{"the other has no result", relative, Time, 0, one("b", Time, nil), failed},
		{"the other scenario was not run", relative, Time, 10, nil, notJudged},
	} {
		r := new(Report)
		r.Add(one("a", c.unit, map[string]float64{ours: c.value}))
		if c.other != nil {
			r.Add(c.other)
		}
		if got, _ := r.judge(c.limit); got != c.want {
			t.Errorf("%s: the verdict is %q, want %q", c.what, got, c.want)
		}
	}
}

const published = "../../../docs/benchmarks"

func TestPagesShowThePublishedResults(t *testing.T) {
	r, err := Read(published + "/results.json")
	if err != nil {
		t.Fatal(err)
	}
	for file, parts := range map[string]map[string]string{published + ".md": r.pageParts(), "../README.md": r.detailParts()} {
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for name, part := range parts {
			if !strings.Contains(string(page), part) || strings.Contains(part, "no result") {
				t.Errorf("the part %q of %s is stale or lacks a result:\n%s", name, file, part)
			}
		}
		if rewritten, err := readWithParts(file, parts); rewritten != string(page) || err != nil {
			t.Errorf("the same results would change %s: %v", file, err)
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
		{Percent, 100, "100%"}, {Percent, 99.875, "99.9%"}, {Percent, 0, "0%"},
		{Bytes, 2560, "2.5 KiB"}, {Bytes, 14 << 10, "14 KiB"},
		{Fraction, 0.001, "0.00"}, {Fraction, 9, "9.0"}, {Fraction, 2690.4, "2690"}, {Count, 101.4, "101"},
	} {
		if got := c.unit.Format(c.v); got != c.want {
			t.Errorf("%v as %s is %q, want %q", c.v, c.unit, got, c.want)
		}
	}
}

func TestReplacePart(t *testing.T) {
	const beginMark = "<!-- bench: locks -->"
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
	shown, next := one(1, "pairs-1", "pairs-64"), one(2, "pairs-1")
	next.Environment.Machine = "another"
	if _, err := shown.replacedBy(next, []string{"pairs-1", "pairs-64"}); err == nil {
		t.Error("results of two machines stand side by side")
	}
	merged, err = one(1, "a").replacedBy(next, []string{"a", "pairs-1"})
	if err != nil || merged.machineOf("a") != "this" || merged.machineOf("pairs-1") != "another" {
		t.Errorf("another table does not keep its machine: %v", err)
	}
}
