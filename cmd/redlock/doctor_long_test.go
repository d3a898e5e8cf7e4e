//go:build long

package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/wire"
)

func TestDoctorAcceptsItsOwnLineForSentinelAndCluster(t *testing.T) {
	d := redistest.StartSentinelWithTwoReplicas(t)
	sentinel := []string{"job", "--redis", "redis-sentinel://" + strings.Join(d.Addrs(), ",") + "?master_name=" + d.Name(), "--volatile"}
	examine(t, sentinel, exit.Failure, "Sentinel or Cluster", "\n  --volatile --replica-acks=1\n")
	examine(t, append(sentinel, "--replica-acks=1"), 0, "No findings.")

	cluster := []string{"--redis", "redis-cluster://" + strings.Join(redistest.StartCluster(t).Addrs(), ","), "--volatile"}
	examine(t, cluster, 0, "No findings.", "Sentinel or Cluster", "\n  --volatile\n")
	examine(t, append(cluster, "job"), 0, "No findings.")
}

func TestDoctorRemovesALeaseThatNoReplicaConfirms(t *testing.T) {
	s := redistest.Start(t)
	code, out, _ := runLine(t, "doctor", "--redis", s.Addr(), "--volatile", "--replica-acks", "1", "--timeout", "3s", "--samples", "1")
	if code != exit.Failure || !strings.Contains(out, "a trial lease failed") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if keys := s.Client().Keys(t.Context(), "*").Val(); len(keys) > 0 {
		t.Errorf("it has left %q", keys)
	}
}

func TestDoctorNamesTheRuleThatAUserWithExactKeysLacks(t *testing.T) {
	ctx, s := t.Context(), redistest.Start(t, redistest.WithAOF())
	admin := s.Client()
	succeed(t, "run", "job", "--redis", s.Addr(), "--once", "--", "true")
	must.Succeed(t, admin.Set(ctx, "{/job}:lease", wire.NewToken(), 0).Err())
	dump := func() (values []string) {
		for _, key := range slices.Sorted(slices.Values(admin.Keys(ctx, "*").Val())) {
			values = append(values, key, admin.Dump(ctx, key).Val())
		}
		return values
	}
	before := dump()

	t.Setenv("REDLOCK_PASSWORD", "tulip")
	rules := strings.Fields("~{/job}:lease ~{/job}:epoch ~{/job}:term ~{/job}:timer ~{/job}:history ~{/job}:last-run &{/job}:released " +
		"+eval +evalsha +get +set +del +incr +pttl +pexpire +publish +subscribe +unsubscribe +ping +info +time +lpush +lindex +lset +ltrim +lrange")
	without := func(rule string) []string {
		kept := slices.DeleteFunc(slices.Clone(rules), func(r string) bool { return r == rule })
		must.Succeed(t, admin.ACLSetUser(ctx, "ann", append([]string{"reset", "resetchannels", "on", ">tulip", "+config|get"}, kept...)...).Err())
		return []string{"job", "--redis", s.Addr(), "--user", "ann"}
	}
	if out := examine(t, without(""), 0, "~{/job}:doctor:*"); strings.Count(out, "\n- ") != 1 {
		t.Errorf("it misses rights that are there:\n%s", out)
	}
	for _, rule := range []string{"~{/job}:term", "~{/job}:timer", "~{/job}:history", "~{/job}:last-run", "+info", "+time", "+lrange"} {
		examine(t, without(rule), 0, rule)
	}
	for _, rule := range []string{"~{/job}:lease", "~{/job}:epoch", "&{/job}:released", "+get", "+set", "+pttl", "+subscribe", "+unsubscribe"} {
		examine(t, without(rule), exit.Failure, rule)
	}
	if !strings.HasPrefix(s.Description(), "Redis 6.") { // which cannot be asked
		examine(t, without("+lpush"), 0, "+lpush")
		for _, rule := range []string{"+del", "+incr", "+pexpire", "+publish"} {
			examine(t, without(rule), exit.Failure, rule)
		}
	}
	if !slices.Equal(dump(), before) {
		t.Error("the keys of the election have changed")
	}
}
