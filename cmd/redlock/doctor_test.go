package main

import (
	"encoding/json"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/doctor"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestDoctorFindsNothingWrongWithGoodNodes(t *testing.T) {
	args := []string{"doctor", "job"}
	for _, s := range redistest.StartN(t, 3, redistest.WithAOF()) {
		args = append(args, "--redis", s.Addr())
	}
	// A busy machine is slow, which is another test.
	out := succeed(t, append(args, "--timeout", "1m")...)
	if !strings.Contains(out, "No findings") || strings.Count(out, "127.0.0.1:") != 3 || !strings.Contains(out, "Redlock. Candidates need no flags") {
		t.Errorf("it says\n%s", out)
	}
}

func TestDoctorSaysWhatToDo(t *testing.T) {
	s := redistest.Start(t)
	must.Succeed(t, s.Client().Do(t.Context(), "ACL", "SETUSER", "ann", "on", ">tulip", "resetchannels", "+@all", "-incr", "%R~{/job}:*", "&{/job}:*").Err())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	code, stdout, stderr := runLine(t, "doctor", "job", "--redis", s.Addr(), "--user", "ann", "--timeout", "1ns", "-o", "json")
	if code != exit.Failure || stderr != "" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	var report struct {
		Servers  []struct{ Name string }
		Findings []string
	}
	must.Succeed(t, json.Unmarshal([]byte(stdout), &report))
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

// The user of docs/connect.md#a-redis-user may not ask for the configuration.
func TestDoctorSaysWhatItCouldNotCheck(t *testing.T) {
	s := redistest.Start(t) // without persistence
	must.Succeed(t, s.Client().Do(t.Context(), "ACL", "SETUSER", "elector", "on", ">tulip", "resetchannels", "~{/job}:lease", "~{/job}:epoch", "&{/job}:released",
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
	if code, out, _ := runLine(t, args...); code != exit.Failure || !strings.Contains(out, "epochs can repeat") || !strings.Contains(out, "--volatile") {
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
	must.Succeed(t, admin.Set(ctx, "{/job}:lease", "held", 0).Err())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	args := []string{"doctor", "job", "--redis", s.Addr(), "--user", "ann", "--volatile", "--timeout", "1m", "--samples", "1"}
	wantRefusal := func(remedy string) {
		t.Helper()
		if code, out, _ := runLine(t, args...); code != exit.Failure || !strings.Contains(out, "refuses a lease") || !strings.Contains(out, remedy) {
			t.Errorf("exit code %d, want %q in\n%s", code, remedy, out)
		}
	}
	for _, keys := range []string{"~{/job}:lease", "~{/job}:*"} {
		must.Succeed(t, admin.ACLSetUser(ctx, "ann", "reset", "on", ">tulip", "allchannels", "+@all", "~{/job}:epoch", keys).Err())
		succeed(t, args...)
		for _, setting := range []string{"maxmemory", "min-replicas-to-write"} {
			if setting != "maxmemory" && strings.HasPrefix(s.Description(), "Redis 6.") {
				continue // it lets scripts write without replicas
			}
			must.Succeed(t, admin.ConfigSet(ctx, setting, "1").Err())
			wantRefusal(setting + "\n")
			must.Succeed(t, admin.ConfigSet(ctx, setting, "0").Err())
		}
		must.Succeed(t, admin.ACLSetUser(ctx, "ann", "-set").Err())
		wantRefusal("+set")
		if left := admin.Keys(ctx, "*").Val(); len(left) != 1 || admin.Get(ctx, "{/job}:lease").Val() != "held" {
			t.Errorf("the lease has changed, or there are other keys: %q", left)
		}
	}
}

// examine runs doctor on a machine that may be busy, and fails the test unless it has this exit code and says all of wants.
func examine(t *testing.T, args []string, code int, wants ...string) string {
	t.Helper()
	got, out, stderr := runLine(t, slices.Concat([]string{"doctor", "--timeout", "1m", "--samples", "1"}, args)...)
	if got != code {
		t.Errorf("%q: exit code %d, want %d:\n%s%s", args, got, code, out, stderr)
	}
	for _, want := range wants {
		if !strings.Contains(out, want) {
			t.Errorf("%q: it does not say %q:\n%s", args, want, out)
		}
	}
	return out
}

func TestDoctorLeadsATrialTermAndRemovesItsKeys(t *testing.T) {
	const noIdentity, noHistory = "cannot tell which server answers", "not in its history"
	s := redistest.Start(t, redistest.WithAOF())
	t.Setenv("REDLOCK_PASSWORD", "tulip")
	for _, c := range []struct {
		rule string
		code int
		want string
	}{
		{"+@all", 0, "No findings."},
		{"-info", 0, noIdentity},
		{"-lset", 0, noHistory},
		{"-incr", exit.Failure, "+incr"},
		{"-del", exit.Failure, "+del"},
	} {
		must.Succeed(t, s.Client().ACLSetUser(t.Context(), "ann", "reset", "on", ">tulip", "allkeys", "allchannels", "+@all", c.rule).Err())
		for _, name := range [][]string{nil, {"job"}} {
			out := examine(t, append(name, "--redis", s.Addr(), "--user", "ann", "--volatile"), c.code, c.want)
			for _, note := range []string{noIdentity, noHistory} {
				if note != c.want && strings.Contains(out, note) {
					t.Errorf("with %s it says %q:\n%s", c.rule, note, out)
				}
			}
			time.Sleep(2 * time.Millisecond) // the TTL of a probe that may not delete its key
			if keys := s.Client().Keys(t.Context(), "*").Val(); len(keys) > 0 {
				t.Errorf("with %s it has left %q", c.rule, keys)
			}
		}
	}
}

func TestDoctorWarnsOfAPolicyThatEvictsLeasesFirst(t *testing.T) {
	s := redistest.Start(t, redistest.WithArgs("--maxmemory", "100mb", "--maxmemory-policy", "volatile-ttl"))
	examine(t, []string{"--redis", s.Addr(), "--volatile"}, exit.Failure, "evicts them first", "one server", "\n  --volatile\n")
}

func TestDoctorPrescribesAnAddressTTLForReplicasBehindOneName(t *testing.T) {
	primary := redistest.Start(t, redistest.WithArgs("--repl-diskless-sync-delay", "0"))
	host, port, err := net.SplitHostPort(primary.Addr())
	must.Succeed(t, err)
	redistest.Start(t, redistest.WithArgs("--replicaof", host, port))
	if !wait.Until(wait.Timeout, func() bool { return strings.Contains(primary.Client().Info(t.Context()).Val(), "state=online") }) {
		t.Fatal("the replica has not attached")
	}
	address := []string{"--redis", primary.Addr()}
	examine(t, append(address, "--volatile"), exit.Failure, "set --address-ttl", "\n  --address-ttl=30s\n")
	examine(t, append(address, "--volatile", "--replica-acks=1"), 0, "there is no leader while too few replicas respond")

	t.Setenv("REDLOCK_ADDRESS_TTL", "45s")
	var report struct{ Setup struct{ Kind, Flags string } }
	must.Succeed(t, json.Unmarshal([]byte(examine(t, append(address, "-o", "json"), 0)), &report))
	if report.Setup.Kind != "replicas behind one name" || report.Setup.Flags != "--address-ttl=45s" {
		t.Errorf("the set-up is %+v", report.Setup)
	}
}

func TestDoctorPrintsNoTableWithoutAServer(t *testing.T) {
	var out strings.Builder
	writeReport(&out, doctor.Report{Findings: []string{"this server is a Sentinel"}})
	wantNone(t, out.String(), "MEDIAN")
}
