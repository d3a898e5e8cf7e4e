//go:build tutorial

package tutorial

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// sight is what the reader sees in the output of one section.
type sight struct {
	output   string
	leader   string
	restarts map[string]int // by Pod of the operator
	epoch    uint64         // the last one in the output, or 0
}

var (
	leaderLine = regexp.MustCompile(`(?m)^leader: (\S+)$`)
	podLine    = regexp.MustCompile(`(?m)^(guestbook-\S+) +\d/1 +\S+ +(\d+)`)
	epochField = regexp.MustCompile(`"epoch": (\d+)`)
)

func see(output string) sight {
	s := sight{output: output, restarts: make(map[string]int)}
	if m := leaderLine.FindStringSubmatch(output); m != nil {
		s.leader = m[1]
	}
	for _, m := range podLine.FindAllStringSubmatch(output, -1) {
		s.restarts[m[1]], _ = strconv.Atoi(m[2])
	}
	for _, m := range epochField.FindAllStringSubmatch(output, -1) {
		s.epoch, _ = strconv.ParseUint(m[1], 10, 64)
	}
	return s
}

// checkClaims compares what the reader has seen under each heading with what the page says there.
func checkClaims(t *testing.T, seen map[string]sight) {
	at := func(heading string) sight {
		s := seen[heading]
		if _, isListed := s.restarts[s.leader]; !isListed {
			t.Fatalf("%s: the leader is %q, and the Pods are %v", heading, s.leader, s.restarts)
		}
		return s
	}

	first := at("Deploy it")
	if len(first.restarts) != 2 {
		t.Errorf("the Pods are %v, want two", first.restarts)
	}
	control := at("Stop the API server, without Redis")
	if control.restarts[first.leader] == 0 || !strings.Contains(control.output, "leader election lost") {
		t.Errorf("without Redis, %s has outlived the API server", first.leader)
	}

	withRedis := at("Add Redis")
	if withRedis.epoch == 0 {
		t.Error("the leader with Redis has no epoch")
	}
	for _, outage := range []string{"Stop Redis", "Stop the API server"} {
		if after := at(outage); after.leader != withRedis.leader || after.restarts[after.leader] != 0 {
			t.Errorf("%s: %s leads, and the restarts are %v; want %s without a restart", outage, after.leader, after.restarts, withRedis.leader)
		}
	}
	back := at("Stop Redis")
	if !strings.Contains(back.output, "Redis cannot be used; the leader stays") || !strings.Contains(back.output, "Redis can be used again") || back.epoch != withRedis.epoch {
		t.Errorf("the leader has not lost Redis and taken it back with epoch %d", withRedis.epoch)
	}

	// The page looks before a plain Lease could have expired.
	next := at("Kill the leader")
	if next.epoch <= withRedis.epoch {
		t.Errorf("after the kill of %s with epoch %d, %s leads with epoch %d", withRedis.leader, withRedis.epoch, next.leader, next.epoch)
	}
}
