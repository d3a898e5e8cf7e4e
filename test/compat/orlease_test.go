//go:build compat

package compat

import (
	"slices"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// Every look at the journal also fails if two terms overlap, or if an epoch does not grow.
func TestOperatorsWithOrLeaseShareAnElection(t *testing.T) {
	server := apiserver.StartFor(t) // before the parallel tests, which its start would starve

	// try lets a story begin with first, and go on with second.
	try := func(t *testing.T, name string, story func(d *deployment, first, second image), first, second image) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(newDeployment(t, server), first, second)
		})
	}
	current := image{name: "new", version: present, hasRedis: true}
	plain := image{name: "plain", version: present}
	try(t, "an update from a plain Lease and its rollback", updateAndRollBack, plain, current)
	try(t, "a new leader lives on Redis beside a plain Lease", newLeaderLosesItsLease, current, plain)

	forEachRelease(t, func(t *testing.T, release version) {
		if !release.has("internal/pair") && !release.knowsMarks() { // It has no OrLease.
			return
		}
		old := image{name: "old", version: release, hasRedis: true}
		try(t, "a new leader lives on Redis", newLeaderLosesItsLease, current, old)
		try(t, "a new leader is killed", newLeaderIsKilled, current, old)
		try(t, "an update and its rollback", updateAndRollBack, old, current)
		try(t, "an old leader lives on Redis", oldLeaderLosesItsLease, old, current)
		try(t, "an old leader lives on a Redis that its follower has lost", oldLeaderHasRedisForItself, old, current)
		try(t, "an old leader is killed", oldLeaderIsKilled, old, current)
	})
}

// knowsMarks reports whether a follower of this release makes vacancy checks. The file with that decision has moved twice.
func (v version) knowsMarks() bool {
	return slices.ContainsFunc([]string{"internal/pair/follower.go", "internal/orlease/follower.go", "internal/kube/orlease/follower.go"}, v.has)
}

func updateAndRollBack(d *deployment, from, to image) {
	leader, follower := d.startPair(from, from)
	pods := []*pod{leader, follower}
	d.rollOut(pods, to)
	d.rollOut(pods, from)
	d.rollOut(pods[:1], to) // a second try, which must go on from the epochs of the first
	pods[1].leave()
	d.awaitLeader(pods[0], beforeMarkEnds)
}

// The follower must ask the leader to step down: an expired Lease does not show that an old leader has stopped.
func oldLeaderLosesItsLease(d *deployment, old, current image) {
	leader, follower := d.startPair(old, current)
	leader.toAPI.Hold(redistest.Both)
	d.awaitLeader(follower, beforeMarkEnds)
	d.keepLeader(operatorLease)
}

// An old leader may live on Redis for any time, so a follower that cannot ask it must wait.
func oldLeaderHasRedisForItself(d *deployment, old, current image) {
	leader, follower := d.startPair(old, current)
	follower.toRedis.Refuse()
	leader.toAPI.Hold(redistest.Both)
	d.keepLeader(3 * operatorLease)
	follower.toRedis.Accept()
	d.awaitLeader(follower, operatorLease+patience)
	d.keepLeader(operatorLease)
}

// The follower knows only the duration on the Lease, and the leader must have stopped when that ends. An old follower also asks a
// leader that cannot work to step down. So it has no Redis at first, which shows that the leader outlives its LeaseDuration.
func newLeaderLosesItsLease(d *deployment, current, other image) {
	leader, follower := d.startPair(current, other)
	follower.toRedis.Refuse()
	leader.toAPI.Hold(redistest.Both)
	d.keepLeader(3 * operatorLease)
	follower.toRedis.Accept()
	d.awaitLeader(follower, maxAPIOutage-3*operatorLease+patience)
	d.keepLeader(operatorLease)
}

func oldLeaderIsKilled(d *deployment, old, current image) {
	leader, follower := d.startPair(old, current)
	d.kill(leader)
	d.awaitLeader(follower, beforeMarkEnds)
}

// A follower that knows no marks pays the price: it waits for the whole duration on the Lease.
func newLeaderIsKilled(d *deployment, current, old image) {
	leader, follower := d.startPair(current, old)
	d.kill(leader)
	if old.version.knowsMarks() {
		d.awaitLeader(follower, beforeMarkEnds)
		return
	}
	d.awaitLeader(follower, maxAPIOutage+patience)
}
