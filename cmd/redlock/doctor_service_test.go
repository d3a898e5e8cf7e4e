package main

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// withTwoReplicas returns the traits of a service that reports two replicas.
func withTwoReplicas(traits redistest.Traits) redistest.Traits {
	info := map[string]string{"connected_slaves": "2"}
	maps.Copy(info, traits.Info)
	traits.Info = info
	return traits
}

func wantNone(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(out, text) {
			t.Errorf("it says %q:\n%s", text, out)
		}
	}
}

// followAdvice runs doctor with the line that it prints for args, and fails the test unless that leaves no finding.
func followAdvice(t *testing.T, args []string, wantFlags string, more ...string) {
	t.Helper()
	var report struct{ Setup struct{ Flags string } }
	must.Succeed(t, json.Unmarshal([]byte(examine(t, append(append(args, more...), "-o", "json"), exit.Failure)), &report))
	if report.Setup.Flags != wantFlags {
		t.Fatalf("the line is %q, want %q", report.Setup.Flags, wantFlags)
	}
	examine(t, append(strings.Fields(wantFlags), more...), 0, "No findings")
}

func TestDoctorGivesALineThatWorksForAClusterBehindOneAddress(t *testing.T) {
	address := redistest.NewService(t, redistest.StartClusterOfOne(t), withTwoReplicas(redistest.Serverless)).Addr()
	out := examine(t, []string{"--redis", address, "--volatile"}, exit.Failure,
		"give its address as redis-cluster://"+address, "Remaining risk", "has no WAIT", "cannot tell this server from its replica", "has no CONFIG GET")
	wantNone(t, out, "NewClusterClient", "--address-ttl", "--replica-acks", "+config|get", "+info", "safe")

	examine(t, []string{"--redis", address, "--address-ttl=30s"}, exit.Failure, "leave out --address-ttl")
	followAdvice(t, []string{"--redis", address}, "--redis=redis-cluster://"+address+" --volatile")
}

func TestDoctorTakesEitherID(t *testing.T) {
	s := redistest.Start(t)
	for _, traits := range []redistest.Traits{redistest.Dragonfly, redistest.Garnet} {
		first, second := redistest.NewService(t, s, traits).Addr(), redistest.NewService(t, s, traits).Addr()
		wantNone(t, examine(t, []string{"--redis", first, "--volatile"}, 0), "cannot tell")
		examine(t, []string{"--redis", first, "--redis", second, "--redis", s.Addr(), "--volatile"}, exit.Failure, "same server as node 0")
	}
}

func TestDoctorDoesNotTakeServersWithoutAnIDForOne(t *testing.T) {
	args := []string{"--volatile"}
	for _, s := range redistest.StartN(t, 3) {
		args = append(args, "--redis", redistest.NewService(t, s, redistest.Serverless).Addr())
	}
	examine(t, args, 0, "No findings")
}

func TestDoctorDoesNotTakeAWrongPasswordForAMissingCommand(t *testing.T) {
	args := []string{"--volatile", "--redis", redistest.Start(t, redistest.WithArgs("--requirepass", "other")).Addr()}
	for _, s := range redistest.StartN(t, 2) {
		args = append(args, "--redis", s.Addr())
	}
	wantNone(t, examine(t, args, exit.Failure, "NOAUTH"), "has no INFO", "has no CONFIG", "cannot tell")
}
