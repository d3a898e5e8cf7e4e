package main

import (
	"slices"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestDoctorFindsAnAddressThatAlsoLeadsToReplicas(t *testing.T) {
	servers := redistest.StartWithReplicas(t, 1)
	primary, replica := servers[0].Addr(), servers[1].Addr()
	service := redistest.NewProxy(t, primary)
	args := []string{"--redis", service.Addr(), "--address-ttl=30s"}
	examine(t, args, 0, "No findings")

	for _, targets := range [][]string{append(slices.Repeat([]string{primary}, 8), replica), {replica, primary}} {
		service.Retarget(targets...)
		out := examine(t, args, exit.Failure, "also to replicas", "READONLY", "reaches only the primary", "redis-sentinel://")
		wantNone(t, out, "it is a replica of", "refuses a lease", "--address-ttl")
	}

	service.Retarget(replica)
	wantNone(t, examine(t, args, exit.Failure, "it is a replica of"), "also to replicas")
}
