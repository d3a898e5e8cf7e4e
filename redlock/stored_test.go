package redlock_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// A node that grants after the token was chosen, and has a higher one, does not replace a node that fails. Otherwise a majority
// would have a token that is lower than one issued before.
func TestAgreementDoesNotCountANodeThatKnowsAGreaterToken(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1})
		p.warm(t)
		w.raiseCounter(t, "f")
		must.Succeed(t, w[2].Set("f", "100"))
		p.links[2].Delay(bubble.ToServer, 20*time.Millisecond)
		cutBeforeAgreement(w[0].Server(), p.links[0])
		l := p.NewLock("k", redlock.WithQuorumFencing("f"))
		if err := l.TryLock(t.Context()); err == nil {
			t.Errorf("acquired with token %d, when a node knows 100", l.FencingToken())
		}
		p.links[0].Mend()
		time.Sleep(40 * time.Second)
		w.wantFree(t, "k")
	})
}

// The lease expires between the phases, and another client acquires it with a lower token than the first has chosen. The nodes
// must not store the first token, because the lease there is not its own.
func TestAgreementDoesNotTouchAnotherHoldersLease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		a, b := w.instance(t, redlock.Config{Attempts: 1}), w.instance(t, redlock.Config{Attempts: 1})
		a.warm(t)
		b.warm(t)
		must.Succeed(t, w[0].Set("f", "100"))
		b.links[0].Cut()
		first, second := a.NewLock("k", redlock.WithQuorumFencing("f")), b.NewLock("k", redlock.WithQuorumFencing("f"))
		a.each(func(l *bubble.Link) { l.Delay(bubble.ToServer, 10*time.Millisecond) })
		a.links[2].Delay(bubble.ToServer, 12*time.Millisecond) // so that it hears of the 100
		async(t, func() { wantIs(t, first.TryLock(t.Context()), redlock.ErrNotAcquired) })
		time.Sleep(15 * time.Millisecond) // the first phase has been executed, the second is on its way
		w.each(func(i int) { w[i].Del("k") })
		must.Succeed(t, second.TryLock(t.Context()))
		value, _ := w[1].Get("k")
		time.Sleep(time.Second)
		if v, _ := w[1].Get("k"); v != value || first.Held() || !second.Held() || second.FencingToken() != 2 {
			t.Errorf("there is %q instead of %q; held by the first: %v, by the second, with token %d: %v", v, value, first.Held(), second.FencingToken(), second.Held())
		}
		b.links[0].Mend()
		mustRelease(t, second)
	})
}

// The reply to the first or the second round is lost, and the client repeats the command. The node has already stored the token.
func TestRepeatedAgreementIsTheSame(t *testing.T) {
	s := newSite(t, 3)
	nodes := s.clients(t, func(o *redis.Options) { o.MaxRetries = 3 })
	for i := range nodes {
		nodes[i] = struct{ redlock.Node }{nodes[i]}
	}
	counter := redistest.Key(t)
	m, last := realManager(t, nodes, redlock.Config{Attempts: 1}), uint64(0)
	for i := range 6 {
		// A new key: the slowest node may get its repetition after the release, and would refuse the next lease until it is settled.
		l := m.NewLock(redistest.Key(t), redlock.WithQuorumFencing(counter),
			redlock.WithFenceFloor(func(context.Context) (uint64, error) { return last, nil }))
		inScript, want := "local function propose(", last+1 // of the first round
		if i%2 == 1 {
			inScript, want = "This is the second round", want+10 // of the second round, because the nodes know a higher token
			for _, srv := range s.servers {
				must.Succeed(t, srv.Client().Set(t.Context(), counter, want-1, 0).Err())
			}
		}
		for _, p := range s.proxies {
			p.CutOnReply(inScript)
		}
		must.Succeed(t, l.TryLock(t.Context()))
		if last = l.FencingToken(); last != want {
			t.Errorf("token %d, want %d", last, want)
		}
		s.wantCuts(t)
		mustRelease(t, l)
		s.wantFree(t, l.Key())
	}
}
