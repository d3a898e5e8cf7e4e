//go:build long

package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// server is a Prometheus.
type server struct {
	url    string
	client *http.Client
}

// listensAt finds the address in Prometheus' log.
var listensAt = regexp.MustCompile(`msg="Listening on" address=(\S+)`)

// scrape is a way to set up Prometheus. The zero value has the defaults: classic histograms, and no labels of its own.
type scrape struct {
	isNative bool
	labels   string // The targets get these labels.
	settings string // These lines are added to the scrape's configuration.
}

// startPrometheus starts a Prometheus that scrapes w and evaluates the alerts five times a second. If a scrape takes longer it
// fails, and its time series have no value then.
func startPrometheus(t *testing.T, w *world, how scrape) *server {
	t.Helper()
	dir := t.TempDir()
	rules, err := filepath.Abs(rulesFile)
	must.Succeed(t, err)
	var targets []string
	for _, i := range w.instances {
		targets = append(targets, fmt.Sprintf("%q", strings.TrimPrefix(i.scraped.URL, "http://")))
	}
	config := filepath.Join(dir, "prometheus.yaml")
	must.Succeed(t, os.WriteFile(config, fmt.Appendf(nil, `
global: {scrape_interval: 200ms, evaluation_interval: 200ms}
rule_files: [%q]
scrape_configs:
  - job_name: test
    static_configs: [{targets: [%s], labels: {%s}}]
    %s
`, rules, strings.Join(targets, ", "), how.labels, strings.ReplaceAll(how.settings, "\n", "\n    ")), 0o600))

	log, err := os.Create(filepath.Join(dir, "log"))
	must.Succeed(t, err)
	t.Cleanup(func() { _ = log.Close() })
	cmd := exec.Command(tool(t, "prometheus"), "--config.file="+config, "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address=127.0.0.1:0")
	if how.isNative {
		cmd.Args = append(cmd.Args, "--enable-feature=native-histograms")
	}
	cmd.Stdout, cmd.Stderr = log, log
	p, err := process.Start(cmd)
	must.Succeed(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("Prometheus says:\n%s", read(t, log.Name()))
		}
	})
	var listening [][]byte
	wait.For(t, "Prometheus listens", func() bool {
		listening = listensAt.FindSubmatch(read(t, log.Name()))
		return listening != nil
	})
	s := &server{url: "http://" + string(listening[1]), client: &http.Client{Timeout: 10 * time.Second}}
	t.Cleanup(s.client.CloseIdleConnections)
	wait.For(t, "Prometheus is ready", func() bool {
		response, err := s.client.Get(s.url + "/-/ready")
		if err != nil {
			return false
		}
		_ = response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	return s
}

// get reads the data of an answer.
func (s *server) get(t *testing.T, path string, data any) {
	t.Helper()
	response, err := s.client.Get(s.url + path)
	must.Succeed(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must.Succeed(t, err)
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	must.Succeed(t, json.Unmarshal(body, &answer))
	if answer.Status != "success" {
		t.Fatalf("%s: %s", path, answer.Error)
	}
}

// values returns the result of a query without NaN.
func (s *server) values(t *testing.T, expr string) (values []string) {
	t.Helper()
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	s.get(t, "/api/v1/query?query="+url.QueryEscape(expr), &data)
	for _, r := range data.Result {
		if v := fmt.Sprint(r.Value[1]); v != "NaN" {
			values = append(values, fmt.Sprint(r.Metric, " ", v))
		}
	}
	return values
}

func TestPrometheusSeesElectionsAndLeases(t *testing.T) {
	t.Parallel()
	w, s := watch(t, scrape{})
	checkStallAlerts(t, w, s, `cluster="",namespace=""`)
}

// This scrape also has its own label name, with the remedy from the page.
func TestPrometheusWithNativeHistogramsSeesAnInstallation(t *testing.T) {
	t.Parallel()
	w, s := watch(t, scrape{isNative: true, labels: "cluster: eu, namespace: shop, name: pod", settings: blockOfPage(t, "yaml")})
	if classic := s.values(t, `{__name__=~"redlock_.+_bucket"}`); len(classic) > 0 {
		t.Errorf("Prometheus has classic histograms, so this test shows nothing: %q", classic)
	}
	checkPanelsFollowTheSelection(t, s)
	checkStallAlerts(t, w, s, `cluster="eu",namespace="shop"`)
}

// checkPanelsFollowTheSelection needs a Prometheus that sees only the namespace shop in the cluster eu.
func checkPanelsFollowTheSelection(t *testing.T, s *server) {
	t.Helper()
	d := readDashboard(t)
	for _, q := range slices.Concat(d.queriesFor("us", "shop"), d.queriesFor("eu", "staging")) {
		if shown := s.values(t, strings.TrimSuffix(q.expr, " or vector(0)")); len(shown) > 0 {
			t.Errorf("%q shows another installation: %s is %q", q.panel, q.expr, shown)
		}
	}
}

// checkStallAlerts stalls Redis until each rule on a histogram has noticed it, in the installation with these labels.
func checkStallAlerts(t *testing.T, w *world, s *server, installation string) {
	t.Helper()
	missing := []string{
		`alertname="LeaseNotRenewed",alertstate="firing",name="monitoring/test"`,
		`alertname="SlowRenewals",alertstate="firing",name="monitoring/test"`,
		`alertname="SlowLeaseRenewals",alertstate="firing",name="orders"`,
		`alertname="LeasesCannotBeAcquired",name="orders"`, // It stays pending for five minutes.
	}
	areAllSeen := func() bool {
		missing = slices.DeleteFunc(missing, func(alert string) bool {
			return len(s.values(t, "ALERTS{"+alert+","+installation+"}")) > 0
		})
		return len(missing) == 0
	}
	stallAlerts := func() bool {
		w.stall(t)
		return wait.Until(2*time.Second, areAllSeen)
	}
	if !wait.Until(wait.Timeout, stallAlerts) {
		t.Errorf("Redis stalls, and these alerts are silent: %q", missing)
	}
}

// watch has a Prometheus scrape a world, and checks that no panel is empty, that all rules work, and that losses are reported.
func watch(t *testing.T, how scrape) (*world, *server) {
	w := newWorld(t)
	w.metrics(t) // a first lease, so that what happens later is an increase
	s := startPrometheus(t, w, how)
	wait.For(t, "everything was scraped", func() bool {
		return len(s.values(t, "redlock_lease_held")) > 0 && len(s.values(t, "redlock_leader_election_epoch > 0")) > 0
	})
	time.Sleep(500 * time.Millisecond)
	w.happens(t)
	time.Sleep(500 * time.Millisecond)
	w.happens(t) // names that were new the first time have increased now
	time.Sleep(time.Second)

	for _, q := range readDashboard(t).queries() {
		wait.For(t, fmt.Sprintf("%q shows something: %s", q.panel, q.expr), func() bool { return len(s.values(t, q.expr)) > 0 })
	}
	for expr, want := range map[string]string{
		`max by (name) (redlock_leader_election_transitions_total) > bool 1`: "map[name:monitoring/test] 1",
		`sum(redlock_leader_election_losses_total{reason="gone"})`:           "map[] 2",
		`sum(redlock_lease_losses_total{name="orders",reason="gone"})`:       "map[] 2",
		`sum(redlock_lease_renewals_missed_total{name="orders"}) > bool 0`:   "map[] 1",
		`sum(redlock_lease_held{name="orders"})`:                             "map[] 2",
	} {
		wait.For(t, fmt.Sprintf("%s is %q", expr, want), func() bool {
			v := s.values(t, expr)
			return len(v) == 1 && strings.HasSuffix(v[0], want)
		})
	}

	var rules struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError, State string }
		}
	}
	firing := make(map[string]bool)
	wait.For(t, "the losses are reported", func() bool {
		s.get(t, "/api/v1/rules", &rules)
		for _, g := range rules.Groups {
			for _, r := range g.Rules {
				firing[r.Name] = firing[r.Name] || r.State == "firing"
				if r.Health != "ok" {
					return false
				}
			}
		}
		return firing["LeadershipLost"] && firing["LeasesLost"]
	})
	for _, quiet := range []string{"NobodyLeads", "TwoLead", "LeaderOnOneStore", "LeaseEventsDropped"} {
		if firing[quiet] {
			t.Errorf("%s fires", quiet)
		}
	}
	return w, s
}
