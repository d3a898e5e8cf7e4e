package main

import (
	"context"
	"os"
	"regexp"
	"runtime"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/scenario"
)

func measureOnce(t *testing.T, task measure.Task) measure.Result {
	t.Helper()
	_, addrs := startRedis(t, 1)
	task.Addrs, task.Direct = addrs, addrs[0]
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // without an end bsm/redislock waits no longer than a TTL
	defer cancel()
	m, err := measure.Start(ctx, task)
	must(t, err)
	result, err := m.Round(ctx)
	if err != nil {
		t.Fatalf("%s: %v", task.Contender, err)
	}
	must(t, m.Close())
	return result
}

func TestHandoverIsToAnother(t *testing.T) {
	for _, name := range []string{contender.Ours, contender.Rueidislock, contender.Redsync} {
		result := measureOnce(t, measure.Task{
			Kind: "handover", Contender: name, Settings: contender.Settings{TTL: time.Minute},
			Count: 3, Repeat: 5, Window: time.Minute, Hold: time.Millisecond, Idle: 100 * time.Millisecond,
		})
		if n := len(result.Samples["handover"]); n != 5 {
			t.Errorf("%s: %d handovers, want 5", name, n)
		}
		if n := result.Values["commands"]; n < 2 { // a release and an acquisition at least
			t.Errorf("%s: %v commands per handover", name, n)
		}
	}
}

func TestTakeoverIsAfterTheTTL(t *testing.T) {
	for _, name := range []string{contender.Ours, contender.Redislock} {
		result := measureOnce(t, measure.Task{
			Kind: "crash", Contender: name, Settings: contender.Settings{TTL: time.Second}, Count: 3,
		})
		for _, took := range result.Samples["takeover"] {
			if took < 0 || took > float64(10*time.Second) {
				t.Errorf("%s: takeover %v after the TTL's end", name, time.Duration(took))
			}
		}
	}
}

// rueidislock waits for the answer to a renewal beyond the end of its lease. If this test fails, correct docs/benchmarks.md.
func TestRueidislockCanHaveTwoHolders(t *testing.T) {
	for name, two := range map[string]bool{contender.Ours: false, contender.Redsync: false, contender.Rueidislock: true} {
		result := measureOnce(t, measure.Task{
			Kind: "silence", Contender: name, Settings: contender.Settings{TTL: 3 * time.Second, Renew: time.Second},
			Count: 2, Patience: 20 * time.Second,
		})
		if overlap := time.Duration(result.Values["overlap"]); (overlap > 0) != two {
			t.Errorf("%s: two held for %v, want any: %v", name, overlap, two)
		}
	}
}

func TestLeasesAreCounted(t *testing.T) {
	for _, c := range []struct {
		name       string
		settings   contender.Settings
		lost       float64
		goroutines float64
	}{
		{contender.Floor, contender.Settings{TTL: 5 * time.Second, Renew: time.Second}, 0, 0},
		{contender.Redislock, contender.Settings{TTL: 5 * time.Second, Renew: time.Second}, 0, 20},
		{contender.Floor, contender.Settings{TTL: 500 * time.Millisecond, Renew: time.Hour}, 20, 0}, // nobody renews in time
	} {
		result := measureOnce(t, measure.Task{
			Kind: "leases", Contender: c.name, Settings: c.settings,
			Count: 20, Patience: 10 * time.Second, Window: 1500 * time.Millisecond,
		})
		v := result.Values
		if v["lost"] != c.lost || v["not acquired"] != 0 || v["goroutines"] != c.goroutines || v["cpu"] <= 0 {
			t.Errorf("%s with %+v: %v", c.name, c.settings, v)
		}
	}
}

func TestWaitersAreCounted(t *testing.T) {
	for name, polls := range map[string]bool{contender.Ours: false, contender.Redislock: true} {
		result := measureOnce(t, measure.Task{
			Kind: "waiters", Contender: name, Settings: contender.Settings{TTL: time.Minute}, Count: 50, Window: time.Second,
		})
		if n := result.Values["commands"]; (n > 1) != polls {
			t.Errorf("%s: %v commands of each waiter in a second, polls: %v", name, n, polls)
		}
	}
}

// etcd and client-go take part if KUBEBUILDER_ASSETS has their servers, which take many minutes to build.
func TestElectionsFillEveryColumn(t *testing.T) {
	size := scenario.Size{Short: true, Only: regexp.MustCompile(contender.Ours)}
	if os.Getenv("KUBEBUILDER_ASSETS") != "" {
		size.Only = regexp.MustCompile("")
	}
	for _, s := range scenario.All() {
		if s.Name != "elections-led" && s.Name != "elections-handover-3" {
			continue
		}
		small := s.Task(size)
		small.Count, small.Repeat, small.Renew, small.Window = 3, 3, 100*time.Millisecond, 200*time.Millisecond
		s.Task, s.Fewer = func(scenario.Size) measure.Task { return small }, nil
		result, err := s.Run(t.Context(), size)
		must(t, err)
		for _, c := range result.Contenders {
			if c.Error != "" || c.Metrics["lost"] != 0 || c.Metrics["not begun"] != 0 || c.Metrics["p50"] < 0 {
				t.Errorf("%s: %+v", s.Name, c)
			}
			for _, column := range s.Columns {
				if _, found := c.Metrics[column.Head]; !found && (column.Key != "server cpu" || runtime.GOOS == "linux") {
					t.Errorf("%s: %s lacks %q", s.Name, c.Name, column.Head)
				}
			}
		}
	}
}
