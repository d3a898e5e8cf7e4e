//go:build long

package main

import (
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
