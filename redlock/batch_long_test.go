//go:build long || !race

package redlock_test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestBatchesAreBounded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		n        int
		metadata int
		most     int // commands of a batch
	}{
		"many":  {3000, 0, 512},
		"large": {50, redlock.MaxMetadata, 5},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
				var most atomic.Int64
				p := w.instance(t, redlock.Config{}, func(client *redis.Client) redlock.Node {
					client.AddHook(pipelineHook(func(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
						return func(ctx context.Context, cmds []redis.Cmder) error {
							raise(&most, int64(len(cmds)))
							return next(ctx, cmds)
						}
					}))
					return client
				})
				p.warmUp(t)
				most.Store(0)
				p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 5*time.Millisecond) })
				var opts []redlock.LockOption
				if c.metadata > 0 {
					opts = append(opts, redlock.WithMetadata(strings.Repeat("x", c.metadata)))
				}
				for i, err := range tryAll(t, p.locks(c.n, opts...)) {
					if err != nil {
						t.Fatalf("%d: %v", i, err)
					}
				}
				if n := int(most.Load()); n < 2 || n > c.most {
					t.Errorf("up to %d commands in a batch, want up to %d", n, c.most)
				}
			})
		})
	}
}

// Of leases that are requested together, another client holds every third. Each has its own metadata.
func TestAnswersOfABatchGoToTheirCommands(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string]func(i int) []redlock.LockOption{
		"plain":  func(int) []redlock.LockOption { return nil },
		"script": func(i int) []redlock.LockOption { return []redlock.LockOption{redlock.WithMetadata(strconv.Itoa(i))} },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				us, them := w.instance(t, redlock.Config{Attempts: 1}), w.instance(t, redlock.Config{})
				us.warmUp(t)
				us.each(func(l *bubble.Link) { l.Delay(bubble.Both, 5*time.Millisecond) })
				var locks []*redlock.Lock
				for i := range 60 {
					locks = append(locks, us.NewLock(strconv.Itoa(i), opts(i)...))
					if i%3 == 0 {
						must.Succeed(t, them.NewLock(locks[i].Key()).TryLock(t.Context()))
					}
				}
				synctest.Wait()
				for i, err := range tryAll(t, locks) {
					switch {
					case i%3 != 0 && err != nil:
						t.Errorf("%d: %v", i, err)
					case i%3 == 0 && (err == nil || !quorumError(t, err).Contended()):
						t.Errorf("%d, which another client holds: %v", i, err)
					}
				}
				time.Sleep(time.Second)
				for i, l := range locks {
					h, held, err := us.Holder(t.Context(), l.Key())
					if want := strconv.Itoa(i); !held || err != nil || name == "script" && i%3 != 0 && h.Metadata != want {
						t.Errorf("Holder of %d says %+v, %v, %v", i, h, held, err)
					}
				}
			})
		})
	}
}

// A renewal and a release are queued behind two thousand acquisitions, and overtake them.
func TestRenewalsGoBeforeAcquisitions(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		const crowd = 2000
		p := w.instance(t, redlock.Config{Attempts: 1})
		p.warmUp(t)
		renewed, released := p.NewLock("renewed"), p.NewLock("released")
		must.Succeed(t, renewed.TryLock(t.Context()))
		must.Succeed(t, released.TryLock(t.Context()))
		var acquisitions atomic.Int64
		seen := make(map[string]int64)
		var mu sync.Mutex
		w[0].Server().SetPreHook(func(_ *server.Peer, cmd string, args ...string) bool {
			if cmd == "SET" {
				acquisitions.Add(1)
			}
			if len(args) > 2 && (args[2] == "renewed" || args[2] == "released") {
				mu.Lock()
				seen[args[2]] = acquisitions.Load()
				mu.Unlock()
			}
			return false
		})
		p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 10*time.Millisecond) })
		for _, l := range p.locks(crowd) {
			async(t, func() { must.Succeed(t, l.TryLock(t.Context())) })
		}
		synctest.Wait() // all are in the queue, or under way
		async(t, func() { must.Succeed(t, renewed.Extend(t.Context(), time.Minute)) })
		async(t, func() { must.Succeed(t, released.Unlock(t.Context())) })
		time.Sleep(5 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		for _, key := range []string{"renewed", "released"} {
			if n, ok := seen[key]; !ok || n > crowd/2 {
				t.Errorf("%s: %v, behind %d of %d acquisitions", key, ok, n, crowd)
			}
		}
	})
}
