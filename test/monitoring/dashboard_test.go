//go:build long

package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// The query counts "exited" in the 15 s step in which an instance's epoch changes, unless that instance has counted the loss itself. It
// looks one minute back, so that the next leader has time to report a release.
func TestDashboardCountsEachLostTermOnce(t *testing.T) {
	queries := readDashboard(t).queries()
	for _, title := range []string{"Terms lost, by reason", "annotation"} {
		t.Run(title, func(t *testing.T) {
			i := slices.IndexFunc(queries, func(q query) bool { return q.panel == title })
			if i < 0 {
				t.Fatal("the dashboard has no such query")
			}
			dir := t.TempDir()
			rules := fmt.Appendf(nil, "groups: [{name: dashboard, rules: [{record: shown, expr: %q}]}]", queries[i].expr)
			must.Succeed(t, os.WriteFile(filepath.Join(dir, "shown.yaml"), rules, 0o600))
			runRuleTest(t, dir, read(t, "testdata/terms_lost.yaml"))
		})
	}
}

// In the mode "thresholds", Grafana's state timeline ignores the value mappings that distinguish a leader from a follower.
func TestWhoLeadsHasAFixedColourMode(t *testing.T) {
	panels := readDashboard(t).Panels
	i := slices.IndexFunc(panels, func(p panel) bool { return p.Title == "Who leads" })
	if i < 0 {
		t.Fatal("the dashboard has no such panel")
	}
	if mode := panels[i].FieldConfig.Defaults.Color.Mode; mode != "fixed" {
		t.Errorf("the colour mode is %q, want fixed", mode)
	}
}

// A query with several aggregations is one line of JSON. If only some of them kept the cluster, they would no longer match.
func TestCommandOfThePageRemovesTheClusterFromEveryAggregationOfTheDashboard(t *testing.T) {
	adapt := exec.CommandContext(t.Context(), "sh", "-ec", blockOfPage(t, "sh"))
	adapt.Dir = t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(adapt.Dir, "rules.yaml"), read(t, dashboardFile), 0o600))
	if out, err := adapt.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	adapted := read(t, filepath.Join(adapt.Dir, "rules-across-clusters.yaml"))
	if left := strings.Count(string(adapted), "by (cluster"); left > 0 {
		t.Errorf("%d aggregations still group by cluster", left)
	}
}
