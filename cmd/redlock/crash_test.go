//go:build linux || darwin

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestRunEndsTheTermOfItsContainersLastStartOnlyWithTheFlag(t *testing.T) { // not parallel: it changes the mounts of the process
	server := redistest.Start(t)
	m, err := redlock.NewSingle(server.Client(), redlock.Config{OperationTimeout: redistest.OperationTimeout})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	defer kubelet.Start(m, 1, 1)()
	dead, _ := candidate.New(candidate.Config{Manager: m, Name: "importer", ProofOfDeath: true})
	if _, err := dead.Acquire(t.Context(), candidate.Attempt{LeaseDuration: time.Hour}); err != nil {
		t.Fatal(err)
	}
	before := candidate.MountInfo
	defer func() { candidate.MountInfo = before }()
	candidate.MountInfo = func(*redlock.Manager) string { return kubelet.MountInfo(1, 2) }

	redis := "--redis=" + server.Addr()
	wantFailure(t, []string{"run", "importer", redis, "--no-wait", "--", "true"}, exit.NotAcquired)
	succeed(t, "run", "importer", redis, "--no-wait", "--proof-of-death", "--", "true")
	if terms := succeed(t, "history", "importer", redis); !strings.Contains(terms, " crashed") {
		t.Error(terms)
	}
}
