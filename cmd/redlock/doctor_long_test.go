//go:build long

package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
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
