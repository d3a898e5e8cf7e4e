package redlock_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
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

// tryAll calls TryLock on all locks at once, so that their commands share pipelines, and returns their errors.
func tryAll(t *testing.T, locks []*redlock.Lock) []error {
	t.Helper()
	errs := make([]error, len(locks))
	var wg sync.WaitGroup
	for i, l := range locks {
		wg.Go(func() { errs[i] = l.TryLock(t.Context()) })
	}
	wg.Wait()
	return errs
}

// locks returns handles for the keys 0 to n-1.
func (p *instance) locks(n int, opts ...redlock.LockOption) (locks []*redlock.Lock) {
	for i := range n {
		locks = append(locks, p.NewLock(strconv.Itoa(i), opts...))
	}
	return locks
}

// warmUp opens a few connections, and loads the scripts into the servers.
func (p *instance) warmUp(t *testing.T) {
	t.Helper()
	l := p.NewLock("warm")
	must.Succeed(t, l.TryLock(t.Context()))
	synctest.Wait()
	must.Succeed(t, l.Extend(t.Context(), time.Minute))
	mustRelease(t, l)
	p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 5*time.Millisecond) })
	locks := p.locks(20)
	for range 3 {
		var wg sync.WaitGroup
		for _, l := range locks {
			wg.Go(func() {
				if l.TryLock(t.Context()) == nil {
					mustRelease(t, l)
				}
			})
			time.Sleep(time.Millisecond)
		}
		wg.Wait()
	}
	p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 0) })
	time.Sleep(time.Second)
}

// pipelineHook sees the pipelines of a client.
type pipelineHook func(next redis.ProcessPipelineHook) redis.ProcessPipelineHook

func (pipelineHook) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (pipelineHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }
func (h pipelineHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return h(next)
}

// A hook of the client, such as a limiter, fails a pipeline. Its commands have no answer, which is not a refusal.
func TestPipelineThatAHookEndedIsNoAnswer(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		var limited atomic.Bool
		tooMuch := errors.New("too much traffic")
		p := w.instance(t, redlock.Config{Attempts: 1}, func(c *redis.Client) redlock.Node {
			c.AddHook(pipelineHook(func(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
				return func(ctx context.Context, cmds []redis.Cmder) error {
					if limited.Load() {
						return tooMuch
					}
					return next(ctx, cmds)
				}
			}))
			return c
		})
		p.warmUp(t)
		limited.Store(true)
		p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 5*time.Millisecond) })
		failed := 0
		for i, err := range tryAll(t, p.locks(20)) {
			if err == nil {
				continue // it travelled alone
			}
			failed++
			if q := quorumError(t, err); q.Contended() || !errors.Is(q.NodeErrors[0], tooMuch) {
				t.Errorf("%d: contended: %v, error: %v", i, q.Contended(), err)
			}
		}
		if failed == 0 {
			t.Error("nothing went together")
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

// A connection does not answer. Later commands use another one and do not wait for it.
func TestSilentPipelineDelaysNoOther(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{OperationTimeout: 2 * time.Second})
		p.warmUp(t)
		p.links[0].Delay(bubble.ToServer, 1900*time.Millisecond)
		async(t, func() { must.Succeed(t, p.NewLock("slow").TryLock(t.Context())) })
		time.Sleep(10 * time.Millisecond)
		p.links[0].Delay(bubble.ToServer, 0)
		for _, l := range p.locks(3) {
			begin := time.Now()
			must.Succeed(t, l.TryLock(t.Context()))
			if d := time.Since(begin); d > 20*time.Millisecond {
				t.Errorf("it took %v", d)
			}
		}
		time.Sleep(2 * time.Second)
	})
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

// One command is in flight, and the client has no connection for another one. Commands that are queued meanwhile are sent
// afterwards.
func TestCommandsQueuedMeanwhileAreSent(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		link := bubble.NewLink(w[0])
		m := manager(t, []redlock.Node{link.Client(t, func(o *redis.Options) { o.PoolSize = 2 })}, redlock.Config{})
		p := &instance{Manager: m, links: []*bubble.Link{link}}
		p.warmUp(t)
		l := m.NewLock("k")
		for name, operate := range map[string]func() error{
			"TryLock": func() error { return l.TryLock(t.Context()) },
			"Extend":  func() error { return l.Extend(t.Context(), time.Minute) },
			"Unlock":  func() error { return l.Unlock(t.Context()) },
		} {
			if name != "TryLock" {
				must.Succeed(t, l.TryLock(t.Context()))
			}
			p.links[0].Delay(bubble.Both, 50*time.Millisecond)
			async(t, func() { must.Succeed(t, operate()) })
			time.Sleep(10 * time.Millisecond)
			begin := time.Now()
			must.Succeed(t, m.NewLock("behind "+name).TryLock(t.Context()))
			if d := time.Since(begin); d > 250*time.Millisecond {
				t.Errorf("behind %s: it took %v", name, d)
			}
			p.links[0].Delay(bubble.Both, 0)
			time.Sleep(time.Second)
			_ = l.Unlock(t.Context())
		}
	})
}

func TestRepeatedSetIsNotContentionIfItsReleaseFails(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{Attempts: 1})
		p.warmUp(t)
		w[0].Server().SetPreHook(func(peer *server.Peer, cmd string, _ ...string) bool {
			if cmd == "EVALSHA" {
				peer.WriteError("LOADING Redis is loading the dataset in memory")
			}
			return cmd == "EVALSHA"
		})
		p.links[0].Hold(bubble.ToClient)
		time.AfterFunc(100*time.Millisecond, p.links[0].Mend)
		if err := p.NewLock("k").TryLock(t.Context()); quorumError(t, err).Contended() {
			t.Errorf("the call takes its own key for that of another holder: %v", err)
		}
	})
}
