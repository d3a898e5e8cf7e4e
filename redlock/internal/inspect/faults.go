package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// oldestVersion is the first major version of Redis that has SET with KEEPTTL, which scripts need.
const oldestVersion = 6

// clockTolerance is the largest difference between the clocks of two servers that Verify accepts. Leases do not compare clocks,
// but if somebody corrects such a clock in one step, leases can expire early.
const clockTolerance = time.Second

// describeFault adds the node, and the address of its server if it has several, to err.
func describeFault(node int, addr string, err error) error {
	if addr != "" {
		return fmt.Errorf("redlock: node %d (%s): %w", node, addr, err)
	}
	return fmt.Errorf("redlock: node %d: %w", node, err)
}

// judge adds what concerns this server alone to v.
func (s *server) judge(in *Inspection, v *Verdict) {
	fault := func(format string, args ...any) { s.addTo(&v.Faults, format, args...) }
	if s.err != nil {
		fault("%w", s.err)
	}
	if s.scripts != nil {
		fault("scripts, which renew and release leases, do not run there: %w", transport.WithAdvice(s.scripts))
	}
	if s.plain && s.info.IsCluster() {
		fault("it is a node of a Redis Cluster, and its client does not follow the slots: %s", transport.UseClusterClient)
	}
	if s.info.IsReplica() {
		fault("it is a replica of %s:%s: a lease needs the primary", s.info["master_host"], s.info["master_port"])
	}
	if s.tooOld {
		fault("its version is %s, and it refuses SET with KEEPTTL: scripts need Redis %d.0 or later", s.info["redis_version"], oldestVersion)
	}
	s.judgeEviction(in, v)
	s.judgePersistence(in, v)
	s.judgeReplication(in, v)
	s.judgeClient(v)
}

// claimsOldVersion reports whether a version such as "7.0.15" is before the oldest supported one. It reports false for other
// texts.
func claimsOldVersion(version string) bool {
	major, _, _ := strings.Cut(version, ".")
	n, err := strconv.Atoi(major)
	return err == nil && n < oldestVersion
}

// dependentNodes returns a fault for every pair of nodes that are not independent.
func dependentNodes(servers []*server) (faults []error) {
	type pair [2]int
	reported := make(map[pair]bool)
	for i, b := range servers {
		for _, a := range servers[:i] {
			nodes := pair{a.node, b.node}
			if a.node == b.node || reported[nodes] {
				continue
			}
			if why := dependency(a, b); why != "" {
				reported[nodes] = true
				faults = append(faults, describeFault(b.node, b.addr, fmt.Errorf("%s node %d: every node must be an independent Redis primary", why, a.node)))
			}
		}
	}
	return faults
}

// dependency returns why two servers of different nodes are not independent, or "" if they are.
func dependency(a, b *server) string {
	if id := a.info.Server().RunID; id != "" && id == b.info.Server().RunID {
		return "it is the same server as"
	}
	// The members of a Cluster may still list a server that has left, so an ID that both list proves nothing.
	if a.cluster != nil && b.cluster != nil && (a.cluster.members[b.cluster.id] || b.cluster.members[a.cluster.id]) {
		return "it belongs to the same Redis Cluster as"
	}
	return ""
}

// clockFaults returns a fault for every server whose clock differs from the median.
func clockFaults(servers []*server) (faults []error) {
	var timed []*server
	for _, s := range servers {
		if s.clock != nil {
			timed = append(timed, s)
		}
	}
	if len(timed) == 0 {
		return nil
	}
	byClock := slices.SortedFunc(slices.Values(timed), func(a, b *server) int { return cmp.Compare(a.clock.ahead, b.clock.ahead) })
	median := byClock[(len(byClock)-1)/2]
	for _, s := range timed {
		ahead, margin := s.clock.ahead-median.clock.ahead, s.clock.margin+median.clock.margin
		if ahead.Abs()-margin <= clockTolerance {
			continue
		}
		which := "ahead of"
		if ahead < 0 {
			which = "behind"
		}
		faults = append(faults, describeFault(s.node, s.addr, fmt.Errorf(
			"its clock is %v %s that of node %d: let NTP slew both", ahead.Abs().Round(time.Millisecond), which, median.node)))
	}
	return faults
}
