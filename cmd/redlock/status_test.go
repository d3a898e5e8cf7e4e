package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// succeed runs a command line that has to, and returns what it writes.
func succeed(t *testing.T, args ...string) string {
	t.Helper()
	code, stdout, stderr := runLine(t, args...)
	if code != 0 || stderr != "" {
		t.Fatalf("%q: exit code %d: %s%s", args, code, stderr, stdout)
	}
	return stdout
}

func TestStatusShowsTheLeaderInEveryFormat(t *testing.T) {
	addr, name := redistest.Single(t), redistest.Key(t)
	resign := runCandidate(t, addr, "ns", name, "somebody")
	args := []string{"status", name, "-n", "ns", "--redis", addr}
	var fromJSON, fromYAML struct {
		Namespace, Name, Identity string
		Epoch                     int
		LeaseSeconds, LeftSeconds float64
		RenewalsMissed            int
		Since                     time.Time
	}
	must.Succeed(t, json.Unmarshal([]byte(succeed(t, append(args, "-o", "json")...)), &fromJSON))
	must.Succeed(t, yaml.Unmarshal([]byte(succeed(t, append(args, "-o", "yaml")...)), &fromYAML))
	for format, s := range map[string]*struct {
		Namespace, Name, Identity string
		Epoch                     int
		LeaseSeconds, LeftSeconds float64
		RenewalsMissed            int
		Since                     time.Time
	}{"json": &fromJSON, "yaml": &fromYAML} {
		if s.Namespace != "ns" || s.Name != name || s.Identity != "somebody" || s.Epoch != 1 || s.LeaseSeconds != 15 ||
			s.LeftSeconds <= 0 || s.LeftSeconds > 15 || s.Since.IsZero() {
			t.Errorf("%s: %+v", format, s)
		}
	}
	if table := succeed(t, args...); !strings.Contains(table, name+"  somebody  1 ") {
		t.Errorf("the table is\n%s", table)
	}
	if table := succeed(t, append(args, "-o", "wide")...); !strings.Contains(table, "15s") {
		t.Errorf("the wide table is\n%s", table)
	}
	resign()
	if table := succeed(t, args...); !strings.Contains(table, name+"  -       1      -      -     -\n") {
		t.Errorf("when nobody leads the table is\n%s", table)
	}
}

func TestStatusListsTheElectionsOfANamespace(t *testing.T) {
	addr := redistest.Start(t).Addr()
	runCandidate(t, addr, "ns", "b", "somebody")
	runCandidate(t, addr, "ns", "a", "somebody-else")
	runCandidate(t, addr, "other", "c", "nobody")
	lines := strings.Split(succeed(t, "status", "-n", "ns", "--redis", addr), "\n")
	if len(lines) != 4 || !strings.HasPrefix(lines[1], "a     somebody-else  1") || !strings.HasPrefix(lines[2], "b     somebody       1") {
		t.Errorf("%q", lines)
	}
	if list := succeed(t, "status", "-n", "empty", "--redis", addr, "-o", "json"); list != "[]\n" {
		t.Errorf("a namespace without elections has %s", list)
	}
}

func TestTextFromRedisCannotControlTheTerminal(t *testing.T) {
	const forged = "a\x1b[2J\nb\tleads\u202e"
	const shown = "a\ufffd[2J\ufffdb\ufffdleads\ufffd"
	addr, name := redistest.Single(t), redistest.Key(t)
	runCandidate(t, addr, "", name, forged)
	if table := succeed(t, "status", name, "--redis", addr); !strings.Contains(table, "  "+shown+"  1 ") {
		t.Errorf("the table is %q", table)
	}
	wantFailure(t, []string{"step-down", name, "--redis", addr, "--wait", "0s"}, exit.Failure, shown[:1])
	var text strings.Builder
	must.Succeed(t, showText(&text, change{Identity: forged, Epoch: 7, Advertised: "\x1b]0;c\a"}))
	if _, got, _ := strings.Cut(text.String(), "  "); got != shown+" leads, epoch 7, advertises \ufffd]0;c\ufffd\n" {
		t.Errorf("watch says %q", got)
	}
}

// TestStatusNamesTheSilentNodeOfThree asks twice: the second time it is known since when.
func TestStatusNamesTheSilentNodeOfThree(t *testing.T) {
	servers := redistest.StartN(t, 3)
	args := []string{"status", "job"}
	for _, s := range servers {
		args = append(args, "--redis", s.Addr())
	}
	resign := runCandidate(t, servers[0].Addr(), "", "job", "on-one-node")
	if table := succeed(t, args...); !strings.Contains(table, "job   -") ||
		!strings.Contains(table, servers[0].Addr()+"  held by on-one-node under epoch 1") || !strings.Contains(table, servers[1].Addr()+"  not held there") {
		t.Errorf("a leader on one node of three:\n%s", table)
	}
	resign()

	servers[2].Kill()
	succeed(t, args...)
	time.Sleep(10 * time.Millisecond)
	table := succeed(t, args...)
	_, of, _ := strings.Cut(table, servers[2].Addr()+"  does not answer since ")
	since, _, ok := strings.Cut(of, " (")
	if at, err := time.ParseInLocation(time.DateTime, since, time.Local); !ok || err != nil || time.Since(at) > time.Minute || !strings.Contains(table, "refused") {
		t.Errorf("since %q, %v:\n%s", since, err, table)
	}
	if list := succeed(t, append([]string{"status"}, args[2:]...)...); !strings.Contains(list, servers[2].Addr()+"  does not answer since") {
		t.Errorf("the list is\n%s", list)
	}

	servers[2].Restart()
	succeed(t, args...) // which forgets the time
	servers[2].Kill()
	var s struct {
		Nodes []struct{ SilentForSeconds float64 }
	}
	must.Succeed(t, json.Unmarshal([]byte(succeed(t, append(args, "-o", "json")...)), &s))
	if silent := s.Nodes[2].SilentForSeconds; silent > 5 {
		t.Errorf("after its return it has been silent for %v seconds", silent)
	}

	servers[1].Kill()
	wantFailure(t, args, exit.Unreachable, servers[1].Addr(), servers[2].Addr())
}

func TestKeyOfAnotherKindIsRefused(t *testing.T) {
	s := redistest.Start(t)
	must.Succeed(t, s.Client().HSet(t.Context(), "{/hash}:lease", "a", "b").Err())
	must.Succeed(t, s.Client().Set(t.Context(), "{/lock}:lease", strings.Repeat("0a", 20), time.Hour).Err()) // as other Redlock clients do
	for _, command := range []string{"status", "step-down"} {
		wantFailure(t, []string{command, "hash", "--redis", s.Addr()}, exit.NoElection, "{/hash}:lease", "not an election")
		wantFailure(t, []string{command, "lock", "--redis", s.Addr()}, exit.NoElection, "{/lock}:lease", "not an election")
	}
	for _, args := range []string{"watch hash", "sidecar hash --listen 127.0.0.1:0", "run hash -- true"} { // which would wait forever
		args := strings.Fields(args)
		wantFailure(t, slices.Insert(args, 2, "--redis", s.Addr()), exit.NoElection, "{/hash}:lease", "not an election")
	}
	if list := succeed(t, "status", "--redis", s.Addr()); !strings.Contains(list, "lock  unknown") || !strings.Contains(list, "hash  unknown") {
		t.Errorf("the list is\n%s", list)
	}
}
