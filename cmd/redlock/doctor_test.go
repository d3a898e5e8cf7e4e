package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestDoctorFindsNothingWrongWithGoodNodes(t *testing.T) {
	args := []string{"doctor", "job"}
	for _, s := range redistest.StartN(t, 3, redistest.WithAOF()) {
		args = append(args, "--redis", s.Addr())
	}
	// A busy machine is slow, which is another test.
	out := succeed(t, append(args, "--timeout", "1m")...)
	if !strings.Contains(out, "No findings") || strings.Count(out, "127.0.0.1:") != 3 {
		t.Errorf("it says\n%s", out)
	}
}

func TestDoctorSaysWhatToDo(t *testing.T) {
	s := redistest.Start(t)
	check(t, s.Client().Do(t.Context(), "ACL", "SETUSER", "ann", "on", ">tulip", "resetchannels", "+@all", "-incr", "%R~{/job}:*", "&{/job}:*").Err())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	code, stdout, stderr := runLine(t, "doctor", "job", "--redis", s.Addr(), "--user", "ann", "--timeout", "1ns", "-o", "json")
	if code != exitFailure || stderr != "" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	var report struct {
		Servers  []struct{ Name string }
		Findings []string
	}
	check(t, json.Unmarshal([]byte(stdout), &report))
	all := strings.Join(report.Findings, "\n")
	for _, want := range []string{
		"SET {/job}:lease: allow it with ACL SETUSER and +set ~{/job}:lease",
		"INCR {/job}:epoch",
		"raise --timeout",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("%q is not among the findings:\n%s", want, all)
		}
	}
	if strings.Contains(all, "GET {/job}:lease") || strings.Contains(all, "PUBLISH") {
		t.Errorf("it misses rights that are there:\n%s", all)
	}
}

// The user of docs/acl.md may not ask for the configuration.
func TestDoctorSaysWhatItCouldNotCheck(t *testing.T) {
	s := redistest.Start(t) // without persistence
	check(t, s.Client().Do(t.Context(), "ACL", "SETUSER", "elector", "on", ">tulip", "resetchannels", "~{/job}:lease", "~{/job}:epoch", "&{/job}:released",
		"+get", "+set", "+del", "+incr", "+pttl", "+pexpire", "+publish", "+eval", "+evalsha", "+subscribe", "+unsubscribe", "+ping").Err())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	out := succeed(t, "doctor", "job", "--redis", s.Addr(), "--user", "elector", "--timeout", "1m")
	for _, want := range []string{"not everything was checked", "+info", "+config|get", "only for redlock run --once", "{/job}:last-run", "~{/job}:term", "~{/job}:timer"} {
		if !strings.Contains(out, want) {
			t.Errorf("it does not say %q:\n%s", want, out)
		}
	}
	if strings.Contains(out, "safe") {
		t.Errorf("it says that leases are safe:\n%s", out)
	}
}

func TestDoctorNamesTheFlagThatClosesARisk(t *testing.T) {
	s := redistest.Start(t, redistest.WithArgs("--save", "3600 1"))
	args := []string{"doctor", "--redis", s.Addr(), "--timeout", "1m", "--samples", "1"}
	if code, out, _ := runLine(t, args...); code != exitFailure || !strings.Contains(out, "epochs can repeat") || !strings.Contains(out, "--volatile") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if out := succeed(t, append(args, "--volatile")...); !strings.Contains(out, "No findings.") {
		t.Errorf("it says\n%s", out)
	}
	if keys := s.Client().Keys(t.Context(), "*").Val(); len(keys) > 0 {
		t.Errorf("it has left %q", keys)
	}
}

func TestDoctorTriesALeaseAndLeavesTheElectionAlone(t *testing.T) {
	ctx, s := t.Context(), redistest.Start(t)
	admin := s.Client()
	check(t, admin.Set(ctx, "{/job}:lease", "held", 0).Err())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	args := []string{"doctor", "job", "--redis", s.Addr(), "--user", "ann", "--volatile", "--timeout", "1m", "--samples", "1"}
	wantRefusal := func(remedy string) {
		t.Helper()
		if code, out, _ := runLine(t, args...); code != exitFailure || !strings.Contains(out, "refuses a lease") || !strings.Contains(out, remedy) {
			t.Errorf("exit code %d, want %q in\n%s", code, remedy, out)
		}
	}
	for _, keys := range []string{"~{/job}:lease", "~{/job}:*"} {
		check(t, admin.ACLSetUser(ctx, "ann", "reset", "on", ">tulip", "allchannels", "+@all", "~{/job}:epoch", keys).Err())
		succeed(t, args...)
		for _, setting := range []string{"maxmemory", "min-replicas-to-write"} {
			if setting != "maxmemory" && strings.HasPrefix(s.Description(), "Redis 6.") {
				continue // it lets scripts write without replicas
			}
			check(t, admin.ConfigSet(ctx, setting, "1").Err())
			wantRefusal(setting + "\n")
			check(t, admin.ConfigSet(ctx, setting, "0").Err())
		}
		check(t, admin.ACLSetUser(ctx, "ann", "-set").Err())
		wantRefusal("+set")
		if left := admin.Keys(ctx, "*").Val(); len(left) != 1 || admin.Get(ctx, "{/job}:lease").Val() != "held" {
			t.Errorf("the lease has changed, or there are other keys: %q", left)
		}
	}
}

func TestDoctorRemovesALeaseThatNoReplicaConfirms(t *testing.T) {
	s := redistest.Start(t)
	code, out, _ := runLine(t, "doctor", "--redis", s.Addr(), "--volatile", "--replica-acks", "1", "--timeout", "3s", "--samples", "1")
	if code != exitFailure || !strings.Contains(out, "a trial lease failed") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if keys := s.Client().Keys(t.Context(), "*").Val(); len(keys) > 0 {
		t.Errorf("it has left %q", keys)
	}
}
