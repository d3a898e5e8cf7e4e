//go:build long

package monitoring

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// installation is what a scrape adds to the metrics.
type installation struct{ cluster, namespace string }

var (
	production   = installation{"eu", "production"}
	otherCluster = installation{"us", "production"}
	staging      = installation{"eu", "staging"}
)

func (i installation) String() string {
	return fmt.Sprintf("cluster=%q,namespace=%q", i.cluster, i.namespace)
}

// rulesDir returns a new folder with a copy of rules.yaml.
func rulesDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "rules.yaml"), read(t, rulesFile), 0o600))
	return dir
}

// runRuleTest has promtool run a file of tests in dir.
func runRuleTest(t *testing.T, dir string, tests []byte) {
	t.Helper()
	file := filepath.Join(dir, "test.yaml")
	must.Succeed(t, os.WriteFile(file, tests, 0o600))
	promtool(t, "test", "rules", file)
}

// blockOfPage returns the first code block in this language, from the page's section on several installations.
func blockOfPage(t *testing.T, language string) string {
	t.Helper()
	found := regexp.MustCompile("(?s)### Several installations.*?```" + language + "\n(.*?)```").FindSubmatch(read(t, page))
	if found == nil {
		t.Fatalf("docs/operating.md has no %s block on several installations", language)
	}
	return string(found[1])
}

// All cases of rules_test.yaml happen in three installations at once, so each alert must fire three times, with the labels of each.
func TestEveryAlertKeepsInstallationsApart(t *testing.T) {
	// Each of these entries has two lines. The first group ends where its labels begin.
	series := regexp.MustCompile(`(?m)^( +- series: \w+\{)(.*\n.*\n)`)
	alerts := regexp.MustCompile(`(?m)^( +- exp_labels: \{)(.*\n.*\n)`)
	var seriesInAll, alertsInAll string
	for _, i := range []installation{production, otherCluster, staging} {
		seriesInAll += "${1}" + i.String() + ",${2}"
		alertsInAll += "${1} cluster: " + i.cluster + ", namespace: " + i.namespace + ",${2}"
	}
	tests := series.ReplaceAll(read(t, rulesTestFile), []byte(seriesInAll))
	tests = alerts.ReplaceAll(tests, []byte(alertsInAll))
	if !strings.Contains(string(tests), staging.String()) {
		t.Fatal("rules_test.yaml has no series that this test recognises")
	}
	runRuleTest(t, rulesDir(t), tests)
}

// candidates has one candidate in each installation, and says whether it leads: 1 or 0.
type candidates map[installation]int

// samples are the result of a query, by their labels.
type samples map[string]int

const firing = `ALERTS{alertstate="firing"}`

// critical returns the sample of firing for an alert about the election of candidates.
func critical(alert string, i installation) samples {
	labels := fmt.Sprintf(`ALERTS{alertname=%q,alertstate="firing",name="ns/a",severity="critical",namespace=%q`, alert, i.namespace)
	if i.cluster != "" {
		labels += fmt.Sprintf(",cluster=%q", i.cluster)
	}
	return samples{labels + "}": 1}
}

// check has promtool compare the results of queries, after the candidates have run for five minutes with these rules.
func (c candidates) check(t *testing.T, rules string, want map[string]samples) {
	t.Helper()
	type object = map[string]any
	var input, queries []object
	for i, leads := range c {
		series := fmt.Sprintf(`redlock_leader_election_master_status{%v,name="ns/a"}`, i)
		input = append(input, object{"series": series, "values": fmt.Sprint(leads, "+0x10")})
	}
	for expr, result := range want {
		var expected []object
		for labels, value := range result {
			expected = append(expected, object{"labels": labels, "value": value})
		}
		queries = append(queries, object{"expr": expr, "eval_time": "5m", "exp_samples": expected})
	}
	test := object{"interval": "1m", "input_series": input, "promql_expr_test": queries}
	runRuleTest(t, filepath.Dir(rules), must.Get(json.Marshal(object{"rule_files": []string{rules}, "tests": []object{test}})))
}

func TestEachInstallationNeedsOneLeader(t *testing.T) {
	rules := filepath.Join(rulesDir(t), "rules.yaml")
	panels := make(map[string]string)
	for _, q := range readDashboard(t).queries() {
		panels[q.panel] = q.expr
	}
	for name, row := range map[string]struct {
		candidates candidates
		alerts     samples
	}{
		"two clusters":               {candidates{production: 1, otherCluster: 1}, nil},
		"staging and production":     {candidates{production: 1, staging: 1}, nil},
		"a cluster without a leader": {candidates{production: 1, otherCluster: 0}, critical("NobodyLeads", otherCluster)},
		"staging without a leader":   {candidates{production: 1, staging: 0}, critical("NobodyLeads", staging)},
	} {
		t.Run(name, func(t *testing.T) {
			row.candidates.check(t, rules, map[string]samples{
				firing:                     row.alerts,
				panels["Elections"]:        {"{}": 2},
				panels["Without a leader"]: {"{}": len(row.alerts)},
			})
		})
	}
}

func TestCommandOfThePageAdaptsTheRulesToOneElectionAcrossClusters(t *testing.T) {
	adapt := exec.CommandContext(t.Context(), "sh", "-ec", blockOfPage(t, "sh"))
	adapt.Dir = rulesDir(t)
	if out, err := adapt.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	rules, everywhere := filepath.Join(adapt.Dir, "rules-across-clusters.yaml"), installation{namespace: production.namespace}
	candidates{production: 1, otherCluster: 0}.check(t, rules, map[string]samples{firing: nil})
	candidates{production: 1, otherCluster: 1}.check(t, rules, map[string]samples{firing: critical("TwoLead", everywhere)})
	candidates{production: 0, otherCluster: 0}.check(t, rules, map[string]samples{firing: critical("NobodyLeads", everywhere)})
}

func TestEveryPanelKeepsInstallationsApart(t *testing.T) {
	d := readDashboard(t)
	for _, q := range d.queries() {
		if strings.Count(q.expr, "by (") != strings.Count(q.expr, "by (cluster, namespace, ") {
			t.Errorf("%q adds up installations: %s", q.panel, q.expr)
		}
		if strings.Contains(q.legend, "{{") && !strings.Contains(q.legend, "{{cluster}} {{namespace}}") {
			t.Errorf("the legend %q of %q does not name the installation", q.legend, q.panel)
		}
	}
	all := make(map[string]string)
	for _, v := range d.Templating.List {
		all[v.Name] = v.AllValue
	}
	for _, variable := range []string{"cluster", "namespace"} {
		if all[variable] != ".*" {
			t.Errorf("All is %q for the variable %s, so it misses a scrape without that label", all[variable], variable)
		}
	}
}
