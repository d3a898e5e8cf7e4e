//go:build long

package monitoring

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"
	"k8s.io/apimachinery/pkg/util/yaml"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	rulesFile     = "../../docs/prometheus/rules.yaml"
	rulesTestFile = "../../docs/prometheus/rules_test.yaml"
	dashboardFile = "../../docs/grafana/redlock.json"
	page          = "../../docs/operating.md"
)

// rule is an alert.
type rule struct {
	Alert, Expr string
	Labels      struct{ Severity string }
	Annotations struct{ Summary string }
}

func readRules(t *testing.T) (rules []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(read(t, rulesFile), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	if len(rules) == 0 {
		t.Fatal("there are no rules")
	}
	return rules
}

// dashboard has the fields of the dashboard that are checked.
type dashboard struct {
	Title      string
	Panels     []panel
	Templating struct {
		List []struct{ Name, Definition, AllValue string }
	}
	Annotations struct {
		List []struct{ Expr, TitleFormat string }
	}
}

type panel struct {
	ID                       int
	Type, Title, Description string
	GridPos                  struct{ X, Y, W, H int }
	Targets                  []struct{ RefID, Expr, LegendFormat string }
	FieldConfig              struct {
		Defaults struct {
			Color struct{ Mode string }
		}
	}
}

func readDashboard(t *testing.T) (d dashboard) {
	t.Helper()
	if err := json.Unmarshal(read(t, dashboardFile), &d); err != nil {
		t.Fatal(err)
	}
	if len(d.Panels) == 0 {
		t.Fatal("there are no panels")
	}
	return d
}

// query is a query of the dashboard, with values for Grafana's variables.
type query struct{ panel, legend, expr string }

// queries returns the queries as Grafana sends them at first, when All is selected everywhere.
func (d dashboard) queries() []query { return d.queriesFor(".*", ".*") }

func (d dashboard) queriesFor(cluster, namespace string) (all []query) {
	variables := strings.NewReplacer("$cluster", cluster, "$namespace", namespace, "$name", ".*", "$__rate_interval", "1m", "$__range", "1m")
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			all = append(all, query{p.Title, target.LegendFormat, variables.Replace(target.Expr)})
		}
	}
	for _, a := range d.Annotations.List {
		all = append(all, query{"annotation", a.TitleFormat, variables.Replace(a.Expr)})
	}
	return all
}

func read(t *testing.T, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

var metric = regexp.MustCompile(`redlock_[a-z_]+[a-z]`)

// family returns the metric of a time series.
func family(series string) string {
	for _, suffix := range []string{"_bucket", "_count", "_sum"} {
		series = strings.TrimSuffix(series, suffix)
	}
	return series
}

// Every metric in an alert or a panel exists, and every metric is on the dashboard.
func TestMetricsOfTheAlertsAndTheDashboardExist(t *testing.T) {
	names := newWorld(t).metrics(t)
	wanted := func(where, text string) {
		for _, name := range metric.FindAllString(text, -1) {
			if !slices.Contains(names, family(name)) {
				t.Errorf("%s: there is no metric %s among %q", where, name, names)
			}
		}
	}
	for _, r := range readRules(t) {
		if !metric.MatchString(r.Expr) {
			t.Errorf("alert %s is about nothing of ours: %s", r.Alert, r.Expr)
		}
		wanted("alert "+r.Alert, r.Expr)
	}
	d := readDashboard(t)
	shown := string(read(t, dashboardFile))
	for _, q := range d.queries() {
		wanted("panel "+q.panel, q.expr)
	}
	for _, v := range d.Templating.List {
		wanted("variable "+v.Name, v.Definition)
	}
	for _, name := range names {
		if !strings.Contains(shown, name) {
			t.Errorf("the dashboard does not show %s", name)
		}
	}
}

// The page has a line for each alert, and no others.
func TestPageExplainsEveryAlert(t *testing.T) {
	var explained, alerts []string
	for _, m := range regexp.MustCompile("(?m)^\\| `([A-Z][A-Za-z]+)` \\|").FindAllStringSubmatch(string(read(t, page)), -1) {
		explained = append(explained, m[1])
	}
	for _, r := range readRules(t) {
		alerts = append(alerts, r.Alert)
		if r.Annotations.Summary == "" {
			t.Errorf("%s does not say what it is about", r.Alert)
		}
		documented := regexp.MustCompile("(?m)^\\| `" + r.Alert + "` \\|[^|]*" + r.Labels.Severity)
		if r.Labels.Severity == "" || !documented.Match(read(t, page)) {
			t.Errorf("%s has the severity %q, and docs/operating.md does not say so", r.Alert, r.Labels.Severity)
		}
	}
	if alerts = slices.Compact(alerts); !slices.Equal(explained, alerts) {
		t.Errorf("docs/operating.md explains %q, and the alerts are %q", explained, alerts)
	}
}

func TestDashboardIsLaidOut(t *testing.T) {
	type cell struct{ x, y int }
	taken, ids := make(map[cell]string), make(map[int]bool)
	for _, p := range readDashboard(t).Panels {
		if ids[p.ID] || p.ID == 0 {
			t.Errorf("%q has no unique id", p.Title)
		}
		ids[p.ID] = true
		if p.Type != "row" && (p.Title == "" || p.Description == "" || len(p.Targets) == 0) {
			t.Errorf("panel %d %q has no title, no description or no query", p.ID, p.Title)
		}
		refs := make(map[string]bool)
		for _, target := range p.Targets {
			if refs[target.RefID] || target.LegendFormat == "" {
				t.Errorf("a query of %q has no legend, or no unique name", p.Title)
			}
			refs[target.RefID] = true
		}
		g := p.GridPos
		if g.X+g.W > 24 || g.W == 0 || g.H == 0 {
			t.Errorf("%q does not fit into 24 columns: %+v", p.Title, g)
		}
		for x := g.X; x < g.X+g.W; x++ {
			for y := g.Y; y < g.Y+g.H; y++ {
				if other := taken[cell{x, y}]; other != "" {
					t.Errorf("%q covers %q", p.Title, other)
				}
				taken[cell{x, y}] = p.Title
			}
		}
	}
}

// tool returns the path of a program of Prometheus.
func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%s is not on the PATH: `make prometheus` installs it, or says how", name)
	}
	return path
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), tool(t, "promtool"), args...).CombinedOutput()
	if err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// Each alert fires when it should, and only then.
func TestAlertsFireWhenTheyShould(t *testing.T) {
	promtool(t, "check", "rules", rulesFile)
	promtool(t, "test", "rules", rulesTestFile)
	var tested struct {
		Tests []struct {
			AlertRuleTest []struct {
				Alertname string
				ExpAlerts []any `json:"exp_alerts"`
			} `json:"alert_rule_test"`
		}
	}
	if err := yaml.Unmarshal(read(t, rulesTestFile), &tested); err != nil {
		t.Fatal(err)
	}
	fires, silent := make(map[string]bool), make(map[string]bool)
	for _, test := range tested.Tests {
		for _, a := range test.AlertRuleTest {
			if len(a.ExpAlerts) > 0 {
				fires[a.Alertname] = true
			} else {
				silent[a.Alertname] = true
			}
		}
	}
	for _, r := range readRules(t) {
		if !fires[r.Alert] || !silent[r.Alert] {
			t.Errorf("%s is not tested both to fire (%t) and to be silent (%t)", r.Alert, fires[r.Alert], silent[r.Alert])
		}
	}
}

// Prometheus accepts each query of the dashboard.
func TestDashboardsQueriesParse(t *testing.T) {
	type record struct {
		Record string `json:"record"`
		Expr   string `json:"expr"`
	}
	var rules []record
	for _, q := range readDashboard(t).queries() {
		rules = append(rules, record{"dashboard:query", q.expr})
	}
	groups := map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}}
	file, err := json.Marshal(groups) // which is YAML as well
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(name, file, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", "--lint=none", name)
}
