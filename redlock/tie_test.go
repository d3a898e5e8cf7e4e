package redlock_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

const defaultOperationTimeout = 500 * time.Millisecond

// warmInstance returns an instance that has its connections, and has checked the scripts.
func (w world) warmInstance(t *testing.T) *instance {
	p := w.instance(t, redlock.Config{})
	must.Succeed(t, p.Do(t.Context(), "warm", func(context.Context) error { return nil }))
	time.Sleep(time.Second)
	return p
}

// silenceLastNode also leaves a command to that node unanswered, so that p knows.
func (p *instance) silenceLastNode(t *testing.T) {
	p.links[len(p.links)-1].Silence()
	_, _, _ = p.Holder(t.Context(), "warm")
	time.Sleep(time.Second)
}

// putForeignKey gives some nodes the key "k" of a client that never releases it.
func (w world) putForeignKey(t *testing.T, nodes ...int) {
	for _, i := range nodes {
		must.Succeed(t, w[i].Set("k", strings.Repeat("a", 40)))
	}
}

func TestOneOfTwoContendersWinsWhileANodeIsSilent(t *testing.T) {
	for name, c := range map[string]struct {
		silence func(*instance, *testing.T)
		within  time.Duration
	}{
		"known":   {(*instance).silenceLastNode, defaultOperationTimeout / 2},
		"unknown": {func(p *instance, _ *testing.T) { p.links[2].Silence() }, 2 * defaultOperationTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				bubble.SeedJitter(t, 1)
				var contenders []*redlock.Lock
				for i, p := range []*instance{w.warmInstance(t), w.warmInstance(t)} {
					c.silence(p, t)
					p.links[i].Delay(bubble.Both, 2*time.Millisecond)
					contenders = append(contenders, p.NewLock("k", redlock.WithAttempts(1)))
				}
				began, results := time.Now(), make(chan error, len(contenders))
				for _, l := range contenders {
					async(t, func() { results <- l.TryLock(t.Context()) })
				}
				winner, loser := <-results, <-results
				if winner != nil {
					winner, loser = loser, winner
				}
				if winner != nil || !quorumError(t, loser).Contended() || time.Since(began) > c.within {
					t.Errorf("after %v they got %v and %v", time.Since(began), winner, loser)
				}
			})
		})
	}
}

// The Manager still takes the last node for silent, or knows that it is far away.
func TestNodeThatAnswersBreaksATie(t *testing.T) {
	recoverAt := func(delay time.Duration) func(*instance, *testing.T) {
		return func(p *instance, t *testing.T) {
			p.silenceLastNode(t)
			p.links[2].Mend()
			p.links[2].Delay(bubble.Both, delay)
		}
	}
	for name, prepare := range map[string]func(*instance, *testing.T){
		"recovered":              recoverAt(time.Millisecond),
		"recovered and far away": recoverAt(50 * time.Millisecond),
		"far away": func(p *instance, t *testing.T) {
			p.links[2].Delay(bubble.Both, 200*time.Millisecond)
			_, _, _ = p.Holder(t.Context(), "warm")
			time.Sleep(time.Second)
		},
	} {
		t.Run(name+"/TryLock", func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.warmInstance(t)
				prepare(p, t)
				w.putForeignKey(t, 0)
				must.Succeed(t, p.NewLock("k", redlock.WithAttempts(1)).TryLock(t.Context()))
			})
		})
		t.Run(name+"/Holder", func(t *testing.T) {
			inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
				p := w.warmInstance(t)
				prepare(p, t)
				w.putForeignKey(t, 0, 2)
				if _, held, err := p.Holder(t.Context(), "k"); !held {
					t.Errorf("the lease is not seen: %v", err)
				}
			})
		})
	}
}

func TestReadThatMeetsAReleaseDoesNotWaitForASilentNode(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.warmInstance(t)
		p.silenceLastNode(t)
		w.putForeignKey(t, 0)
		w[0].SetTTL("k", time.Millisecond)
		began := time.Now()
		if _, held, err := p.Holder(t.Context(), "k"); held || err != nil || time.Since(began) > 50*time.Millisecond {
			t.Errorf("after %v: held is %v, and the error is %v", time.Since(began), held, err)
		}
	})
}

func TestTieThatLastsFailsAtTheTimeoutAndKeepsNoKey(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.warmInstance(t)
		p.silenceLastNode(t)
		w.putForeignKey(t, 0)
		async(t, func() {
			time.Sleep(defaultOperationTimeout / 2)
			w[1:2].wantFree(t, "k")
		})
		began, commands := time.Now(), w.commands()
		failure := quorumError(t, p.NewLock("k", redlock.WithAttempts(1)).TryLock(t.Context()))
		if took := time.Since(began); took != defaultOperationTimeout || failure.Contended() || failure.NodeErrors[2] == nil {
			t.Errorf("after %v: %v", took, failure)
		}
		if n := w.commands() - commands; n > 150 {
			t.Errorf("the nodes have executed %d commands", n)
		}
		w[1:2].wantFree(t, "k")
	})
}

func TestNodeThatRecoveredSomeTimeAgoBreaksATieInOneRoundTrip(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const roundTrip = 150 * time.Millisecond
		p := w.warmInstance(t)
		p.links[2].Delay(bubble.Both, roundTrip/2)
		p.links[2].Hold(bubble.Both)
		_, _, _ = p.Holder(t.Context(), "warm")
		time.Sleep(2 * time.Second)
		p.links[2].Release(bubble.Both)
		time.Sleep(1500 * time.Millisecond)
		w.putForeignKey(t, 0)
		began := time.Now()
		must.Succeed(t, p.NewLock("k", redlock.WithAttempts(1)).TryLock(t.Context()))
		if took := time.Since(began); took != roundTrip {
			t.Errorf("TryLock has taken %v", took)
		}
	})
}

func TestEachAttemptOfTryLockGivesATieTheWholeTimeout(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.warmInstance(t)
		p.silenceLastNode(t)
		w.putForeignKey(t, 0)
		w[0].SetTTL("k", 1700*time.Millisecond)
		must.Succeed(t, p.NewLock("k").TryLock(t.Context()))
	})
}

func TestRepeatsOfATieEndWithTheValidityOfAShortLease(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		const ttl = 100 * time.Millisecond
		p := w.warmInstance(t)
		p.silenceLastNode(t)
		w.putForeignKey(t, 0)
		began := time.Now()
		err := p.NewLock("k", redlock.WithAttempts(1), redlock.WithExpiry(ttl)).TryLock(t.Context())
		if wantIs(t, err, redlock.ErrNotAcquired); time.Since(began) > ttl {
			t.Errorf("TryLock has taken %v", time.Since(began))
		}
	})
}

// The floor is read before each vote, and may come from the user's database.
func TestWaiterInATieThatLastsVotesOnceInARetryDelay(t *testing.T) {
	for _, limit := range []time.Duration{100 * time.Millisecond, 10 * time.Second} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			p := w.warmInstance(t)
			p.silenceLastNode(t)
			w.putForeignKey(t, 0)
			votes := 0
			floor := redlock.WithFenceFloor(func(ctx context.Context) (uint64, error) {
				votes++
				return 0, ctx.Err()
			})
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			began := time.Now()
			err := p.NewLock("k", redlock.WithQuorumFencing("counter"), floor).Lock(ctx)
			wantIs(t, err, context.DeadlineExceeded)
			if limit > defaultOperationTimeout {
				wantIs(t, err, redlock.ErrNotAcquired)
			}
			if time.Since(began) != limit || strings.Contains(err.Error(), "floor") || votes > 70 {
				t.Errorf("after %v and %d votes: %v", time.Since(began), votes, err)
			}
		})
	}
}
