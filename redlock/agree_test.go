package redlock_test

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// isAgree reports whether a command is the second phase of an acquisition with quorum fencing.
func isAgree(cmd string, args []string) bool { return strings.HasPrefix(cmd, "EVAL") && len(args) == 6 }

// cutBeforeAgreement cuts the link when its server receives the second phase of an acquisition. The server does not execute it.
func cutBeforeAgreement(s *server.Server, l *bubble.Link) {
	var done atomic.Bool
	s.SetPreHook(func(_ *server.Peer, cmd string, args ...string) bool {
		if !isAgree(cmd, args) || done.Swap(true) {
			return false
		}
		l.Cut()
		return true
	})
}

// warm opens connections, and loads the scripts into the servers.
func (p *instance) warm(t *testing.T) {
	t.Helper()
	for range 2 { // the second Lock does not know the token of the first one, and needs a second round
		must.Succeed(t, p.NewLock("warm", redlock.WithQuorumFencing("warm:counter"), redlock.WithExpiry(time.Second)).TryLock(t.Context()))
		time.Sleep(2 * time.Second)
	}
}

func TestQuorumTokensGrowByOne(t *testing.T) {
	for _, n := range []int{1, 3, 5} {
		t.Run(modeOf(n), func(t *testing.T) {
			m := newSite(t, n).manager(t, redlock.Config{}) // a failed attempt would use a token
			key, counter := redistest.Key(t), redistest.Key(t)
			for i := uint64(1); i <= 5; i++ {
				l := m.NewLock(key, redlock.WithQuorumFencing(counter), redlock.WithMetadata("who: me"))
				must.Succeed(t, l.TryLock(t.Context()))
				if l.FencingToken() != i {
					t.Fatalf("token %d, want %d", l.FencingToken(), i)
				}
				h, held, err := m.Holder(t.Context(), key)
				if !held || err != nil || h.FencingToken != i || h.Metadata != "who: me" || h.TTL > 30*time.Second {
					t.Errorf("Holder says %+v, %v, %v", h, held, err)
				}
				if last, err := m.LastToken(t.Context(), counter); last != i || err != nil {
					t.Errorf("LastToken says %d, %v", last, err)
				}
				must.Succeed(t, l.Extend(t.Context(), time.Minute))
				mustRelease(t, l)
			}
		})
	}
}

func TestSecondRoundOnlyIfANodeKnowsAHigherToken(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		var agreements atomic.Int32
		for _, s := range w {
			s.Server().SetPreHook(func(_ *server.Peer, cmd string, args ...string) bool {
				if isAgree(cmd, args) {
					agreements.Add(1)
				}
				return false
			})
		}
		take := func(l *redlock.Lock, want uint64) {
			must.Succeed(t, l.TryLock(t.Context()))
			if l.FencingToken() != want {
				t.Errorf("token %d, want %d", l.FencingToken(), want)
			}
			mustRelease(t, l)
		}
		first := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithQuorumFencing("f"))
		for want := uint64(1); want <= 3; want++ {
			take(first, want)
		}
		if n := agreements.Load(); n != 0 {
			t.Errorf("%d commands of a second round, when the client knew the latest token", n)
		}
		take(w.instance(t, redlock.Config{}).NewLock("k", redlock.WithQuorumFencing("f")), 4)
		if agreements.Load() == 0 {
			t.Error("no second round, when the client did not know the latest token")
		}
	})
}

// A node that has stored the token of the first round replaces it with the one of the second round.
func TestTokenOfTheSecondRoundReplacesTheFirst(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		must.Succeed(t, w[0].Set("f", "5"))
		p := w.instance(t, redlock.Config{})
		for i, l := range p.links {
			l.Delay(bubble.ToClient, time.Duration(i+1)*time.Millisecond) // the 5 is in the first answer
		}
		l := p.NewLock("k", redlock.WithQuorumFencing("f"), redlock.WithMetadata("who: me"))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		for i, s := range w {
			value, _ := s.Get("k")
			if counter, _ := s.Get("f"); counter != "6" || !strings.HasSuffix(value, ":6:who: me") {
				t.Errorf("node %d has counter %s, and the lease as %q", i, counter, value)
			}
			if s.TTL("k") == 0 {
				t.Errorf("node %d keeps the lease forever", i)
			}
		}
	})
}

// The nodes' counters differ, as after failures. The token exceeds those of the majority that grants.
func TestQuorumTokenExceedsTheMajority(t *testing.T) {
	for down, want := range map[int]uint64{-1: 10, 0: 10, 1: 6, 2: 10} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			for i, v := range []string{"2", "9", "5"} {
				must.Succeed(t, w[i].Set("f", v))
			}
			p := w.instance(t, redlock.Config{})
			for i, d := range []time.Duration{3, 1, 2} { // the highest counter is never the last answer of the majority
				p.links[i].Delay(bubble.Both, d*time.Millisecond)
			}
			if down >= 0 {
				p.links[down].Cut()
			}
			l := p.NewLock("k", redlock.WithQuorumFencing("f"))
			must.Succeed(t, l.TryLock(t.Context()))
			if l.FencingToken() != want {
				t.Errorf("without node %d: token %d, want %d", down, l.FencingToken(), want)
			}
		})
	}
}

// A node that grants later than the majority and has a higher counter keeps it. Tokens exceed it once the node belongs to a
// majority.
func TestQuorumTokenOfALateNodeStays(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		w.raiseCounter(t, "f")
		must.Succeed(t, w[2].Set("f", "100"))
		p := w.instance(t, redlock.Config{})
		p.links[2].Delay(bubble.ToServer, 20*time.Millisecond)
		l := p.NewLock("k", redlock.WithQuorumFencing("f"))
		must.Succeed(t, l.TryLock(t.Context()))
		time.Sleep(time.Second)
		if v, _ := w[2].Get("f"); l.FencingToken() != 2 || v != "100" || w.holding("k") != 3 {
			t.Errorf("token %d, late counter %s, lease on %d nodes", l.FencingToken(), v, w.holding("k"))
		}
		if h, held, err := p.Holder(t.Context(), "k"); !held || err != nil || h.FencingToken != 2 {
			t.Errorf("Holder says %+v, %v, %v", h, held, err)
		}
		must.Succeed(t, l.Unlock(t.Context()))
		w.wantFree(t, "k")
		p.links[2].Delay(bubble.ToServer, 0)
		p.links[0].Cut()
		must.Succeed(t, l.TryLock(t.Context()))
		if l.FencingToken() != 101 {
			t.Errorf("token %d, want 101", l.FencingToken())
		}
	})
}

// A node that grants late, with a counter that is lower, stores the token as well.
func TestQuorumTokenReachesALateNode(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		w.raiseCounter(t, "f")
		p := w.instance(t, redlock.Config{})
		p.links[2].Delay(bubble.ToServer, 20*time.Millisecond)
		must.Succeed(t, p.NewLock("k", redlock.WithQuorumFencing("f")).TryLock(t.Context()))
		time.Sleep(time.Second)
		if v, _ := w[2].Get("f"); v != "2" {
			t.Errorf("its counter is %q", v)
		}
	})
}

// The lease expires between the two phases, and another client acquires it. The first client must not get a token.
func TestQuorumTokenIsNotStoredForALeaseThatIsGone(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		a := w.instance(t, redlock.Config{Attempts: 1})
		b := w.instance(t, redlock.Config{Attempts: 1}).NewLock("k", redlock.WithQuorumFencing("f"))
		a.warm(t)
		w.raiseCounter(t, "f")
		l := a.NewLock("k", redlock.WithQuorumFencing("f"))
		a.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 10*time.Millisecond) })
		async(t, func() {
			time.Sleep(15 * time.Millisecond) // the first phase has been executed, the second is on its way
			for _, s := range w {
				if !s.Del("k") {
					t.Error("the first phase has not come to pass")
				}
			}
			if err := b.TryLock(context.Background()); err != nil || b.FencingToken() != 2 {
				t.Errorf("token %d, error %v", b.FencingToken(), err)
			}
		})
		err := l.TryLock(t.Context())
		wantIs(t, err, redlock.ErrNotAcquired)
		if l.FencingToken() != 0 || l.Held() || !b.Held() {
			t.Errorf("token %d; held: %v, by the other: %v", l.FencingToken(), l.Held(), b.Held())
		}
	})
}

// A client whose token is not agreed yet holds nothing. If it crashes, the key expires.
func TestLeaseWithoutItsQuorumTokenIsNotHeld(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		a, b := w.instance(t, redlock.Config{Attempts: 1}), w.instance(t, redlock.Config{})
		a.warm(t)
		w.raiseCounter(t, "f")
		for i, s := range w {
			cutBeforeAgreement(s.Server(), a.links[i])
		}
		wantIs(t, a.NewLock("k", redlock.WithQuorumFencing("f"), redlock.WithExpiry(5*time.Second)).TryLock(t.Context()), redlock.ErrNotAcquired)
		if h, held, err := b.Holder(t.Context(), "k"); held || err != nil {
			t.Errorf("Holder says %+v, %v, %v", h, held, err)
		}
		begin := time.Now()
		l := b.NewLock("k", redlock.WithQuorumFencing("f"))
		must.Succeed(t, l.Lock(t.Context()))
		if d := time.Since(begin); d > 6*time.Second || l.FencingToken() == 0 {
			t.Errorf("token %d after %v", l.FencingToken(), d)
		}
	})
}

// If a minority fails between the phases, the acquisition succeeds. If a majority fails, it fails.
func TestNodesThatFailBetweenThePhases(t *testing.T) {
	for failing := 1; failing <= 2; failing++ {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			p := w.instance(t, redlock.Config{Attempts: 1})
			p.warm(t)
			w.raiseCounter(t, "f")
			for i := range failing {
				cutBeforeAgreement(w[i].Server(), p.links[i])
				p.links[i].Delay(bubble.ToServer, time.Millisecond) // the others have answered before
			}
			l := p.NewLock("k", redlock.WithQuorumFencing("f"))
			err := l.TryLock(t.Context())
			if failing == 1 {
				if err != nil || l.FencingToken() != 2 {
					t.Errorf("token %d, error %v", l.FencingToken(), err)
				}
				return
			}
			q := quorumError(t, err)
			wantIs(t, err, redlock.ErrNotAcquired)
			if len(q.NodeErrors) != 2 || q.Required != 2 || q.Succeeded != 1 {
				t.Errorf("error is %v", err)
			}
			p.each((*bubble.Link).Mend)
			time.Sleep(40 * time.Second)
			w.wantFree(t, "k")
		})
	}
}

// When a lease is restored on a node that has lost its data, the token is restored too.
func TestHealingRestoresTheQuorumToken(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		l := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithQuorumFencing("f"))
		for range 3 {
			must.Succeed(t, l.TryLock(t.Context()))
			mustRelease(t, l)
		}
		must.Succeed(t, l.TryLock(t.Context()))
		synctest.Wait() // until the last node has answered
		w[1].FlushAll()
		must.Succeed(t, l.Extend(t.Context(), time.Minute))
		time.Sleep(time.Second)
		if v, _ := w[1].Get("f"); v != "4" || w.holding("k") != 3 {
			t.Errorf("its counter is %q, the lease is on %d nodes", v, w.holding("k"))
		}
	})
}

func TestQuorumTokenExceedsTheFloor(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		floor := uint64(0)
		l := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithQuorumFencing("f"),
			redlock.WithFenceFloor(func(context.Context) (uint64, error) { return floor, nil }))
		for _, step := range []struct{ floor, want uint64 }{{0, 1}, {100, 101}, {50, 102}, {1<<53 + 1, 1<<53 + 2}, {math.MaxInt64 - 1, math.MaxInt64}} {
			floor = step.floor
			must.Succeed(t, l.TryLock(t.Context()))
			if l.FencingToken() != step.want {
				t.Errorf("with floor %d the token is %d, want %d", floor, l.FencingToken(), step.want)
			}
			mustRelease(t, l)
		}
		for _, floor = range []uint64{0, math.MaxInt64, math.MaxUint64} {
			err := l.TryLock(t.Context())
			wantIs(t, err, redlock.ErrNotAcquired)
			if err == nil || !strings.Contains(err.Error(), "BADCOUNTER") {
				t.Errorf("floor %d: error is %v", floor, err)
			}
		}
		w.wantFree(t, "k")
	})
}

func TestQuorumFencingNeedsCountersOnAMajority(t *testing.T) {
	for bad := 1; bad <= 2; bad++ {
		s := newSite(t, 3)
		l := s.manager(t, redlock.Config{}).NewLock(redistest.Key(t), redlock.WithQuorumFencing("f"))
		for i := range bad {
			must.Succeed(t, s.servers[i].Client().Set(t.Context(), "f", "nonsense", 0).Err())
		}
		err := l.TryLock(t.Context())
		if bad == 1 {
			must.Succeed(t, err)
			continue
		}
		wantIs(t, err, redlock.ErrNotAcquired)
		if err == nil || !strings.Contains(err.Error(), "BADCOUNTER") {
			t.Errorf("error is %v", err)
		}
	}
}

func TestFencingOptionsExcludeEachOther(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		m := w.instance(t, redlock.Config{})
		for words, opts := range map[string][]redlock.LockOption{
			`redlock: WithQuorumFencing is "g": WithFencingToken is given as well`: {redlock.WithFencingToken("f"), redlock.WithQuorumFencing("g")},
			`redlock: WithQuorumFencing is "": the counter needs a key`:            {redlock.WithQuorumFencing("")},
			`redlock: WithQuorumFencing is "k": the counter needs another key`:     {redlock.WithQuorumFencing("k")},
		} {
			if err := m.NewLock("k", opts...).TryLock(t.Context()); err == nil || !strings.Contains(err.Error(), words) {
				t.Errorf("error is %v, want %s", err, words)
			}
		}
	})
}

// A client without Process repeats commands, and sends the text of scripts.
func TestQuorumFencingThroughAPlainNode(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{}, func(c *redis.Client) redlock.Node { return struct{ redlock.Node }{c} })
		l := p.NewLock("k", redlock.WithQuorumFencing("f"))
		for i := uint64(1); i <= 3; i++ {
			must.Succeed(t, l.TryLock(t.Context()))
			if l.FencingToken() != i {
				t.Errorf("token %d, want %d", l.FencingToken(), i)
			}
			mustRelease(t, l)
		}
	})
}

// Another lock raises the shared counter between the two rounds.
func TestSharedCounterOnRedlockIsNamedAsTheCause(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1})
		p.warm(t)
		w.raiseCounter(t, "shared")
		p.each(func(l *bubble.Link) { l.Delay(bubble.ToClient, 10*time.Millisecond) })
		other := w.instance(t, redlock.Config{}).NewLock("other", redlock.WithQuorumFencing("shared"))
		async(t, func() {
			time.Sleep(5 * time.Millisecond)
			must.Succeed(t, other.TryLock(t.Context()))
		})
		err := p.NewLock("k", redlock.WithQuorumFencing("shared")).TryLock(t.Context())
		if text := quorumError(t, err).Error(); !strings.Contains(text, "give each lock its own counter") || strings.Contains(text, "reply was lost") {
			t.Errorf("the error is %v", err)
		}
		time.Sleep(time.Second)
		w.wantFree(t, "k")
	})
}
