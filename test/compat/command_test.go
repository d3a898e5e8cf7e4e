//go:build compat

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// command returns a command line of a version, for the Redis of the journal.
func (j *journal) command(ctx context.Context, v version, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, v.path("command"), args...)
	cmd.Env = append(os.Environ(), "REDLOCK_REDIS="+j.url, "REDLOCK_NAMESPACE="+namespace, "REDLOCK_TIMEOUT=2s")
	return cmd
}

// run runs a command line that must succeed, and returns its output.
func (j *journal) run(v version, args ...string) string {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), wait.Timeout)
	defer cancel()
	cmd := j.command(ctx, v, args...)
	cmd.Stderr = j.t.Output()
	out, err := cmd.Output()
	if err != nil {
		j.t.Errorf("%v %q: %v: %s", v, args, err, out)
	}
	return string(out)
}

// campaign starts a candidate of the command.
func (j *journal) campaign(v version, identity string) {
	const work = `term="$REDLOCK_IDENTITY 0 $REDLOCK_EPOCH"; trap 'echo end $term; exit' TERM; echo start $term; while :; do sleep 0.1; done`
	j.start(j.command(context.Background(), v, "run", controller, "--identity", identity, "--", "sh", "-c", work))
}

func (j *journal) awaitFollowers(n int) {
	j.t.Helper()
	client, channel := j.client(), "{"+namespace+"/"+controller+"}:released"
	await(j.t, "all followers listen", func() bool { return client.PubSubNumSub(j.t.Context(), channel).Val()[channel] >= int64(n) })
}

type status struct {
	Identity string
	Epoch    int
	LastRun  struct{ Identity string }
}

func (j *journal) status(v version, name string) (s status) {
	j.t.Helper()
	must.Succeed(j.t, json.Unmarshal([]byte(j.run(v, "status", name, "-o", "json")), &s))
	return s
}

// history returns the terms as "epoch identity reason".
func (j *journal) history(v version) (lines []string) {
	j.t.Helper()
	var terms []struct {
		Epoch            int
		Identity, Reason string
	}
	must.Succeed(j.t, json.Unmarshal([]byte(j.run(v, "history", controller, "-o", "json")), &terms))
	for _, term := range terms {
		lines = append(lines, strings.TrimSpace(fmt.Sprintln(term.Epoch, term.Identity, term.Reason)))
	}
	return lines
}

// usage returns what the help of a version lists: each subcommand, and each flag as "subcommand --flag" and "subcommand -f".
func usage(t *testing.T, v version) (all []string) {
	t.Helper()
	find := func(pattern string, args ...string) [][]string {
		help, err := exec.Command(v.path("command"), append(args, "--help")...).Output()
		must.Succeed(t, err)
		return regexp.MustCompile(pattern).FindAllStringSubmatch(string(help), -1)
	}
	for _, sub := range find(`(?m)^  ([a-z][a-z-]*) +[A-Z][a-z]`) {
		all = append(all, sub[1])
		for _, flag := range find(`(?m)^  (?:(-\w), |    )(--[\w-]+)`, sub[1]) {
			all = append(all, sub[1]+" "+flag[2], strings.TrimSpace(sub[1]+" "+flag[1]))
		}
	}
	if !slices.Contains(all, "run --once") || !slices.Contains(all, "step-down -n") {
		t.Fatalf("the help of %v is not understood: %q", v, all)
	}
	return all
}

func TestEverySubcommandAndFlagRemains(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		now := usage(t, present)
		for _, words := range usage(t, release) {
			if !slices.Contains(now, words) {
				t.Errorf("redlock %s is gone", words)
			}
		}
	})
}

func TestOldAndNewCommandsTakeTurns(t *testing.T) {
	const work = `{ echo start any 0 $REDLOCK_EPOCH; sleep 0.1; echo end any 0 $REDLOCK_EPOCH; } >>"$0"`
	forEachRelease(t, func(t *testing.T, release version) {
		for _, nodes := range []int{1, 3} {
			var addresses []string
			for _, s := range redistest.StartN(t, nodes) {
				addresses = append(addresses, s.Addr())
			}
			j, versions := newJournal(t, strings.Join(addresses, ",")), []version{release, present}
			var candidates sync.WaitGroup
			for i := range 4 {
				candidates.Go(func() {
					for turn := range 3 { // each begins after a term of the other version
						j.run(versions[(i+turn)%2], "run", controller, "--once", "--within=0", "--", "sh", "-c", work, j.file.Name())
					}
				})
			}
			candidates.Wait()
			if _, terms := j.replay(); len(terms) != 12 {
				t.Errorf("%d nodes: %d terms, want 12", nodes, len(terms))
			}
		}
	})
}

func TestOldAndNewCommandsKnowEachOthersRuns(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		j := newJournal(t, redistest.Start(t).Addr())
		for first, second := range map[version]version{release: present, present: release} {
			name := "job-of-" + first.String()
			j.run(first, "run", name, "--once", "--identity=ann", "--", "true")
			if out := j.run(second, "run", name, "--once", "--within=1h", "--", "echo", "again"); out != "" {
				t.Errorf("%v repeats the run of %v", second, first)
			}
			showsRuns := second == present || second.has("internal/runs")
			if s := j.status(second, name); showsRuns && s.LastRun.Identity != "ann" {
				t.Errorf("%v shows the run of %v as %+v", second, first, s)
			}
		}
	})
}

func TestOldAndNewCommandsHandOver(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		j, offers := newJournal(t, "redis://"+redistest.Start(t).Addr()), usage(t, release)
		// With --to, the other candidates show that a reservation holds for both versions.
		candidates, askers := []string{"old-1", "new-1"}, []version{present, release}
		hasTo := slices.Contains(offers, "step-down --to")
		if hasTo {
			candidates, askers = append(candidates, "old-2", "new-2"), append(askers, release, present)
		}
		for i, identity := range candidates {
			j.campaign([]version{release, present}[i%2], identity)
			j.awaitLeading(map[string]int{"old-1": 1})
		}
		j.awaitFollowers(len(candidates) - 1)

		var history []string
		for i, asker := range askers {
			next := candidates[(i+1)%len(candidates)]
			args := []string{"step-down", controller}
			if hasTo {
				args = append(args, "--to", next)
			}
			j.run(asker, args...)
			j.awaitLeading(map[string]int{next: 1})
			for _, reader := range []version{release, present} {
				if s := j.status(reader, controller); s.Identity != next || s.Epoch != i+2 {
					t.Errorf("%v shows %+v, want %s with epoch %d", reader, s, next, i+2)
				}
			}
			history = append(history, fmt.Sprintf("%d %s stepped down", i+1, candidates[i]))
		}
		if !slices.Contains(offers, "history") {
			return
		}
		history = append(history, fmt.Sprint(len(askers)+1, " old-1"))
		for _, reader := range []version{release, present} {
			if got := j.history(reader); !slices.Equal(got, history) {
				t.Errorf("%v shows the history %q, want %q", reader, got, history)
			}
		}
	})
}
