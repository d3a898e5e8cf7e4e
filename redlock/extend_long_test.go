//go:build long || !race

package redlock_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLeaseIsRenewedInTimeAfterAShortExtend(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		nodes  int
		silent int
		ttl    time.Duration
	}{
		{"one node", 1, 0, 250 * time.Millisecond},
		{"one of three nodes is silent", 3, 1, 900 * time.Millisecond},
		{"one of three nodes is silent, for longer than the TTL", 3, 1, 400 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			inVirtualTimeOn(t, c.nodes, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{}, func(c *redis.Client) redlock.Node { return &repeatingNode{Node: c} })
				l := p.NewLock("k", redlock.WithAutoRenew(5*time.Second))
				must.Succeed(t, l.TryLock(t.Context()))
				time.Sleep(time.Second) // until every node has the lease
				for _, link := range p.links[:c.silent] {
					link.Drop(bubble.Both)
				}
				must.Succeed(t, l.Extend(t.Context(), c.ttl)) // such a node may receive it again, after longer renewals
				for range 20 {
					time.Sleep(time.Second)
					for _, link := range p.links[c.silent:] {
						link.Hold(bubble.Both)
					}
					time.Sleep(c.ttl / 2)
					for _, link := range p.links[c.silent:] {
						link.Release(bubble.Both)
					}
				}
				if !l.Held() {
					t.Errorf("lost: %v", l.Err())
				}
			})
		})
	}
}

func TestRenewalContinuesAfterAShortOne(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Expiry: 9 * time.Second})
		p.links[2].Delay(bubble.ToClient, 5*time.Millisecond)
		var locks []*redlock.Lock
		for i, key := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"} {
			l := p.NewLock(key, redlock.WithAutoRenew(3*time.Second))
			must.Succeed(t, l.TryLock(t.Context()))
			must.Succeed(t, l.Extend(t.Context(), time.Duration(1+i%5)*time.Second)) // also shorter than the interval
			locks = append(locks, l)
		}
		time.Sleep(90 * time.Second)
		for _, l := range locks {
			if !l.Held() {
				t.Errorf("%s is lost", l.Key())
			}
		}
	})
}

// Each error takes 50ms, so some of these limits end a renewal during an attempt, and others between two attempts.
func TestInterruptedRenewalReportsTheErrorOfRedis(t *testing.T) {
	for name, limits := range map[string]func(time.Duration) (timeout, renewDeadline time.Duration){
		"the context ends":          func(limit time.Duration) (_, _ time.Duration) { return limit, 9 * time.Second },
		"the renew deadline passes": func(limit time.Duration) (_, _ time.Duration) { return time.Minute, limit },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instance(t, redlock.Config{RetryDelay: 10 * time.Millisecond})
				answer := func(delay time.Duration, failure string) {
					p.answerAfter(delay)
					for _, s := range w {
						s.SetError(failure)
					}
				}
				for limit := 300 * time.Millisecond; limit < 400*time.Millisecond; limit += 10 * time.Millisecond {
					timeout, renewDeadline := limits(limit)
					l := p.NewLock(limit.String(), redlock.WithRenewDeadline(renewDeadline))
					must.Succeed(t, l.TryLock(t.Context()))
					answer(50*time.Millisecond, "OOM command not allowed")
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					if err := l.Extend(ctx, 30*time.Second); err == nil || !strings.Contains(err.Error(), "OOM") {
						t.Errorf("after %v, the error is %v", limit, err)
					}
					cancel()
					answer(0, "")
					time.Sleep(time.Second)
				}
			})
		})
	}
}
