package election

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestHungLeaderDoesNotDisturbItsSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a").run()
		time.Sleep(time.Second)
		b := newCandidate(t, h, server, "b").run()
		time.Sleep(time.Second)
		a.link.Silence()
		time.Sleep(20 * time.Second)
		a.link.Mend()
		a.end()
		time.Sleep(time.Minute)
		if !b.IsLeader() || b.Epoch() != 2 || len(h.of("b", "stopped")) != 0 {
			t.Fatalf("b was disturbed: %v", h)
		}
	})
}

// checkTerms checks that epochs strictly grow, and that every leader was stopped before the next one started.
func checkTerms(t *testing.T, h *history) {
	t.Helper()
	started := h.of("", "started")
	for i, e := range started[1:] {
		if e.epoch <= started[i].epoch {
			t.Errorf("epoch %d came after %d", e.epoch, started[i].epoch)
		}
		before := started[i]
		ended := slices.ContainsFunc(h.of(before.who, "stopped"), func(s event) bool {
			return s.at >= before.at && s.at <= e.at
		})
		if !ended {
			t.Errorf("%s started at %v, and %s, who had started at %v, was not stopped", e.who, e.at, before.who, before.at)
		}
	}
}

func TestElectionOnRedlockNeedsAMajority(t *testing.T) {
	t.Run("without epochs", func(t *testing.T) { testRedlock(t, false) })
	t.Run("with epochs", func(t *testing.T) { testRedlock(t, true) })
}

func testRedlock(t *testing.T, epochs bool) {
	epoch := func(term uint64) uint64 {
		if epochs {
			return term
		}
		return 0
	}
	synctest.Test(t, func(t *testing.T) {
		h := newHistory()
		servers := threeServers(t)
		a, linksOfA := newRedlockCandidate(t, h, servers, "a", epochs)
		a.run()
		time.Sleep(time.Second)
		b, linksOfB := newRedlockCandidate(t, h, servers, "b", epochs)
		b.run()
		time.Sleep(time.Second)
		if !a.IsLeader() || a.Epoch() != epoch(1) || h.of("a", "started")[0].epoch != epoch(1) {
			t.Fatalf("a does not lead under epoch %d: %v", epoch(1), h)
		}
		linksOfA[0].Silence() // a loses a minority of the nodes.
		linksOfB[0].Silence()
		time.Sleep(time.Minute)
		if !a.IsLeader() || b.IsLeader() {
			t.Fatalf("a minority took the lease away: %v", h)
		}
		begin := time.Since(h.start)
		a.stop(nil)
		time.Sleep(time.Second)
		if started := h.of("b", "started"); len(started) != 1 || started[0].at-begin > 50*time.Millisecond {
			t.Fatalf("b did not take over at once, a was stopped at %v: %v", begin, h)
		}
		if l, err := b.ReadLeader(t.Context()); err != nil || l.Identity != "b" || l.Transitions != 1 || l.Epoch != epoch(2) {
			t.Errorf("the lease says %+v, %v", l, err)
		}
		linksOfB[1].Cut() // b has now lost the majority.
		time.Sleep(10*time.Second + time.Millisecond)
		if b.IsLeader() || len(h.of("b", "stopped")) != 1 {
			t.Fatalf("b leads without a majority: %v", h)
		}
		linksOfB[0].Mend()
		linksOfB[1].Mend()
	})
}

func threeServers(t *testing.T) (servers []*miniredis.Miniredis) {
	for range 3 {
		s, _ := bubble.Redis(t)
		servers = append(servers, s)
	}
	return servers
}

func newRedlockCandidate(t *testing.T, h *history, servers []*miniredis.Miniredis, name string, epochs bool) (*replica, []*bubble.Link) {
	t.Helper()
	var nodes []redlock.Node
	var links []*bubble.Link
	for _, s := range servers {
		link := bubble.NewLink(s)
		nodes, links = append(nodes, link.Client(t)), append(links, link)
	}
	m, err := redlock.NewRedlock(nodes)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return newCandidate(t, h, servers[0], name, func(c *Config) { c.Manager, c.QuorumFencing = m, epochs }), links
}
