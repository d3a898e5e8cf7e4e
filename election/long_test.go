//go:build long && !gate

package election

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestFiftyCandidatesReplaceALeaderThatIsKilledEveryTwoSeconds(t *testing.T) {
	t.Parallel()
	const ttl = time.Second
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		var all []*replica
		for i := range 50 {
			all = append(all, newCandidate(t, h, server, fmt.Sprint(i), func(c *Config) {
				c.LeaseDuration, c.RenewDeadline, c.RetryPeriod = ttl, 700*time.Millisecond, 200*time.Millisecond
			}).run())
		}
		for round := range 30 {
			time.Sleep(2 * time.Second)
			if round%5 == 4 { // This breaks the connections as CLIENT KILL does.
				for _, c := range all {
					c.link.Break()
				}
			}
			who := leaders(all...)
			if len(who) != 1 {
				t.Fatalf("%v lead: %v", who, h)
			}
			i := slices.IndexFunc(all, func(c *replica) bool { return c.name == who[0] })
			all[i].link.Silence()
			terms := len(h.of("", "started"))
			time.Sleep(ttl + 200*time.Millisecond)
			if len(h.of("", "started")) == terms {
				t.Fatalf("no takeover within TTL + 200ms: %v", h)
			}
			all[i].link.Mend()
		}
		checkTerms(t, h)
	})
}

// Redis comes back empty.
func TestManyElectionsSurviveARestartOfRedis(t *testing.T) {
	t.Parallel()
	const shards = 50
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		links, managers := make([]*bubble.Link, 2), make([]*redlock.Manager, 2)
		for p := range links {
			links[p] = bubble.NewLink(server)
			m, err := redlock.NewSingle(links[p].Client(t))
			if err != nil {
				t.Fatal(err)
			}
			managers[p] = m
			t.Cleanup(func() { _ = m.Close() })
		}
		var all [2][]*replica
		for p := range all {
			for s := range shards {
				all[p] = append(all[p], newCandidate(t, h, server, fmt.Sprint(p), func(c *Config) {
					c.Manager, c.Name = managers[p], fmt.Sprint("shard-", s)
				}).run())
			}
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		links[0].Cut()
		links[1].Cut()
		server.FlushAll()
		time.Sleep(30 * time.Second)
		links[0].Mend()
		links[1].Mend()
		time.Sleep((15 * time.Second) + (2 * time.Second) + time.Second) // go-redis dials again within a second.
		for s := range shards {
			if who := leaders(all[0][s], all[1][s]); len(who) != 1 {
				t.Errorf("shard %d is led by %v", s, who)
			} else if e := max(all[0][s].Epoch(), all[1][s].Epoch()); e != 2 {
				t.Errorf("shard %d is led under epoch %d, want 2", s, e)
			}
		}
		for s := range shards {
			all[0][s].stop(nil)
			all[1][s].stop(nil)
		}
	})
}

// After a release, each of two candidates gets one node, and the third node is silent. They must not wait for a RetryPeriod, which
// is 2s, after an attempt that takes 500ms. They may collide again.
func TestCandidatesThatSplitTheNodesTryAgainSoon(t *testing.T) {
	t.Parallel()
	var gaps []time.Duration
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			h := newHistory()
			servers := threeServers(t)
			leader, links := newRedlockCandidate(t, h, servers, "a", true)
			leader.run()
			time.Sleep(time.Second)
			for i, name := range []string{"b", "c"} {
				c, to := newRedlockCandidate(t, h, servers, name, true)
				to[i].Delay(bubble.Both, 10*time.Millisecond)
				c.run()
				time.Sleep(time.Second)
				to[2].Silence()
			}
			links[2].Silence()
			time.Sleep(time.Minute)
			begin := time.Since(h.start)
			leader.end()
			time.Sleep(10 * time.Second)
			if started := h.of("", "started"); len(started) == 2 {
				gaps = append(gaps, started[1].at-begin)
			} else {
				t.Fatalf("a was stopped at %v: %v", begin, h)
			}
		})
	}
	slices.Sort(gaps)
	if median := gaps[len(gaps)/2]; median > 1500*time.Millisecond {
		t.Errorf("nobody led for these times: %v", gaps)
	}
}
