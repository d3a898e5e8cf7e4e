package redlock_test

import (
	"context"
	"errors"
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
