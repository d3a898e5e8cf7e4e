//go:build long || !race

package redlock_test

import (
	"context"
	"slices"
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

// The connections break after the server has executed all commands. The sender repeats each once, and knows of it. The client, whose
// repeats nobody would know of, adds none: no attempt takes its own key for that of another holder, or leaves it behind.
func TestBatchIsRepeatedOnlyByTheSender(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1})
		p.warmUp(t)
		locks := p.locks(20)
		var mu sync.Mutex
		sets := make(map[string][]int) // Each key has a count for each server.
		for _, l := range locks {
			sets[l.Key()] = make([]int, len(w))
		}
		for i, s := range w {
			s.Server().SetPreHook(func(_ *server.Peer, cmd string, args ...string) bool {
				if cmd == "SET" {
					mu.Lock()
					sets[args[0]][i]++
					mu.Unlock()
				}
				return false
			})
		}
		p.each(func(l *bubble.Link) { l.Hold(bubble.ToClient) })
		async(t, func() {
			for i, err := range tryAll(t, locks) {
				if quorumError(t, err).Contended() {
					t.Errorf("%d: %v", i, err)
				}
			}
		})
		time.Sleep(100 * time.Millisecond)
		p.each((*bubble.Link).Mend)
		time.Sleep(10 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		for key, counts := range sets {
			w.wantFree(t, key)
			// Once a majority has answered, the attempt is over, and the command is no longer repeated for the other servers.
			slices.Sort(counts)
			if fewest, median, most := counts[0], counts[len(w)/2], counts[len(w)-1]; fewest < 1 || median != 2 || most != 2 {
				t.Errorf("%s was set %v times, want twice on a majority, and once or twice on the other servers", key, counts)
			}
		}
	})
}

// raise sets v to n if n is higher.
func raise(v *atomic.Int64, n int64) {
	for old := v.Load(); n > old && !v.CompareAndSwap(old, n); old = v.Load() {
	}
}

// The timeout of a command begins when it is sent. On a link of 300 milliseconds nothing fails with an OperationTimeout of 500,
// although the client has connections for only two pipelines and the next ones wait for them.
func TestTimeoutBeginsWhenTheCommandIsSent(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		const connections = 4
		link := bubble.NewLink(w[0])
		client := link.Client(t, func(o *redis.Options) { o.PoolSize = connections })
		m := manager(t, []redlock.Node{client}, redlock.Config{OperationTimeout: 500 * time.Millisecond, Attempts: 1, Expiry: time.Hour})
		p := &instance{Manager: m, links: []*bubble.Link{link}}
		p.warmUp(t)
		p.links[0].Delay(bubble.Both, 150*time.Millisecond)
		var connected sync.WaitGroup
		for range connections { // all that there may be, in both pools of the client
			connected.Go(func() { must.Succeed(t, client.Ping(t.Context()).Err()) })
			connected.Go(func() {
				_, err := client.Pipelined(t.Context(), func(p redis.Pipeliner) error { p.Ping(t.Context()); p.Ping(t.Context()); return nil })
				must.Succeed(t, err)
			})
		}
		connected.Wait()
		locks := p.locks(300)
		apart := func(f func(l *redlock.Lock)) {
			var wg sync.WaitGroup
			for _, l := range locks {
				wg.Go(func() { f(l) })
				time.Sleep(time.Millisecond)
			}
			wg.Wait()
		}
		var longest atomic.Int64
		timed := func(what string, f func(l *redlock.Lock) error) {
			longest.Store(0)
			apart(func(l *redlock.Lock) {
				begin := time.Now()
				if err := f(l); err != nil {
					t.Errorf("%s: after %v: %v", what, time.Since(begin), err)
				}
				raise(&longest, int64(time.Since(begin)))
			})
			if d := time.Duration(longest.Load()); d < 510*time.Millisecond {
				t.Errorf("%s: nothing has waited for its turn: %v", what, d)
			}
		}
		timed("acquired", func(l *redlock.Lock) error { return l.TryLock(t.Context()) })
		timed("renewed", func(l *redlock.Lock) error { return l.Extend(t.Context(), 30*time.Minute) })
	})
}
