//go:build long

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

func TestDoctorKeepsTLSInTheAddressOfACluster(t *testing.T) {
	certificates := redistest.NewCertificates(t)
	address := redistest.StartClusterOfOne(t, redistest.WithTLS(certificates)).Addr()
	ca, cert, key := certificates.ClientFiles()
	followAdvice(t, []string{"--redis", "rediss://" + address}, "--redis=rediss-cluster://"+address+" --volatile",
		"--ca", ca, "--cert", cert, "--key", key)
}

func TestDoctorOffersOnlyWhatTheServerHas(t *testing.T) {
	cluster := redistest.StartClusterOfOne(t)
	at := func(traits redistest.Traits) []string {
		return []string{"--redis", "redis-cluster://" + redistest.NewService(t, cluster, traits).Addr(), "--volatile"}
	}
	wantNone(t, examine(t, at(withTwoReplicas(redistest.Traits{})), exit.Failure, "\n  --volatile --replica-acks=1\n"), "Remaining risk", "shards")

	withoutWait := redistest.Traits{Missing: []string{"WAIT"}}
	wantNone(t, examine(t, at(withoutWait), 0, "has no WAIT"), "--replica-acks")
	wantNone(t, examine(t, append(at(withoutWait), "--replica-acks=1"), exit.Failure, "refuses WAIT"), "+wait")

	wantNone(t, examine(t, at(redistest.Traits{Missing: []string{"INFO"}}), 0, "has no INFO", "cannot tell which server answers"), "+info")
	wantNone(t, examine(t, at(redistest.Traits{NotInScripts: []string{"TIME"}}), 0, "shards do not work"), "+time")

	must.Succeed(t, cluster.Client().ACLSetUser(t.Context(), "default", "-wait").Err())
	examine(t, at(withTwoReplicas(redistest.Traits{})), exit.Failure, "\n  --volatile\n", "+wait for the Redis user")
}

func TestDoctorOffersNoAddressTTLForSentinel(t *testing.T) {
	d := redistest.StartSentinel(t)
	address := "redis-sentinel://" + strings.Join(d.Addrs(), ",") + "?master_name=" + d.Name()
	wantNone(t, examine(t, []string{"--redis", address, "--volatile"}, 0, "it has one replica", "Remaining risk"), "--address-ttl")
}

// withTwoReplicas returns the traits of a service that reports two replicas.
func withTwoReplicas(traits redistest.Traits) redistest.Traits {
	info := map[string]string{"connected_slaves": "2"}
	maps.Copy(info, traits.Info)
	traits.Info = info
	return traits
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
