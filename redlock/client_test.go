package redlock_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// A server that does not answer does not block a call.
func TestCommandHasATimeoutEvenIfItsClientAndContextHaveNone(t *testing.T) {
	for name, dir := range map[string]redistest.Direction{"before the SET arrived": redistest.ToServer, "before the reply came": redistest.ToClient} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			const ot = time.Second
			m := s.manager(t, redlock.Config{OperationTimeout: ot, Attempts: 1}, withReadTimeout(-1))
			warm := m.NewLock(redistest.Key(t))
			must.Succeed(t, warm.TryLock(context.Background()))
			mustRelease(t, warm)
			l := m.NewLock(redistest.Key(t))
			s.proxies[0].Hold(dir)
			defer time.AfterFunc(wait.Timeout, func() { s.proxies[0].Release(redistest.Both) }).Stop()
			err := l.TryLock(context.Background())
			if q := quorumError(t, err); q.Contended() || l.Held() {
				t.Errorf("error is %v", err)
			}
			s.proxies[0].Release(redistest.Both)
			s.wantFree(t, l.Key())
		})
	}
}

// The lease is released after the next waiter was refused, and before its subscription is confirmed. Its TTL was read before
// that.
func TestReleaseBeforeTheNextOnesSubscription(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		for _, after := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 15 * time.Millisecond, 25 * time.Millisecond} {
			p := w.instance(t, redlock.Config{})
			warm := p.NewLock("warm")
			must.Succeed(t, warm.TryLock(t.Context()))
			mustRelease(t, warm)
			p.each(func(l *bubble.Link) { l.Delay(bubble.Both, 10*time.Millisecond) })
			locks := make(chan *redlock.Lock, 2)
			for range cap(locks) {
				async(t, func() {
					l := p.NewLock("k")
					must.Succeed(t, l.Lock(t.Context()))
					locks <- l
				})
			}
			first := <-locks
			time.Sleep(20*time.Millisecond + after) // the second has been refused
			begin := time.Now()
			mustRelease(t, first)
			mustRelease(t, <-locks)
			if d := time.Since(begin); d > time.Second {
				t.Errorf("the second has acquired and released %v after the release of the first", d)
			}
		}
	})
}

// processHook is a hook for single commands.
type processHook func(next redis.ProcessHook) redis.ProcessHook

func (processHook) DialHook(next redis.DialHook) redis.DialHook            { return next }
func (h processHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return h(next) }
func (processHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// Tracing and metrics are hooks of the client. They see all commands, also if they are added after the Manager.
func TestHooksSeeAllCommands(t *testing.T) {
	c := dial(t, redistest.Single(t))
	first := realManager(t, []redlock.Node{c}, redlock.Config{})
	var mu sync.Mutex
	var seen []string
	c.AddHook(processHook(func(next redis.ProcessHook) redis.ProcessHook {
		return func(ctx context.Context, cmd redis.Cmder) error {
			mu.Lock()
			seen = append(seen, cmd.Name())
			mu.Unlock()
			return next(ctx, cmd)
		}
	}))
	for _, m := range []*redlock.Manager{first, realManager(t, []redlock.Node{c}, redlock.Config{})} {
		l := m.NewLock(redistest.Key(t))
		must.Succeed(t, l.TryLock(context.Background()))
		mustRelease(t, l) // loads the script
		mu.Lock()
		seen = nil
		mu.Unlock()
		must.Succeed(t, l.TryLock(context.Background()))
		must.Succeed(t, l.Unlock(context.Background()))
		mu.Lock()
		if got := strings.Join(seen, " "); got != "set evalsha" {
			t.Errorf("the hook sees %q", got)
		}
		mu.Unlock()
	}
}

func TestLockReportsACommandThatItsScriptMayNotCall(t *testing.T) {
	s := newSite(t, 1)
	for _, command := range []string{"get", "set", "incr"} {
		must.Succeed(t, s.servers[0].Client().Do(t.Context(), "ACL", "SETUSER", command, "on", ">secret", "~*", "+@all", "-"+command).Err())
		m := s.manager(t, redlock.Config{}, func(o *redis.Options) { o.Username, o.Password = command, "secret" })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := m.NewLock("k", redlock.WithFencingToken("counter")).Lock(ctx)
		if ctx.Err() != nil || !strings.Contains(quorumError(t, err).Error(), "allow them to this user") {
			t.Errorf("without %s: %v", command, err)
		}
	}
}

func TestUnlockDoesNotWaitForANodeThatIsDown(t *testing.T) {
	for _, fail := range []func(*bubble.Link){(*bubble.Link).Cut, (*bubble.Link).Silence} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			p := w.instance(t, redlock.Config{})
			l := p.NewLock("k", redlock.WithAutoRenew(time.Second))
			must.Succeed(t, l.TryLock(t.Context()))
			synctest.Wait()
			fail(p.links[2])
			time.Sleep(1700 * time.Millisecond)
			begin := time.Now()
			q := quorumError(t, l.Unlock(t.Context()))
			if took := time.Since(begin); took > 0 || q.Unwrap() != nil || q.NodeErrors[2] == nil {
				t.Errorf("after %v: %v", took, q)
			}
			p.links[2].Mend()
			time.Sleep(5 * time.Second)
			w.wantFree(t, "k")
		})
	}
}

func TestUnlockWaitsOneTimeoutAtMostForANodeThatHasJustFailed(t *testing.T) {
	for _, fail := range []func(*bubble.Link){(*bubble.Link).Cut, (*bubble.Link).Silence} {
		inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
			p := w.instance(t, redlock.Config{OperationTimeout: time.Second})
			l := p.NewLock("k")
			must.Succeed(t, l.TryLock(t.Context()))
			synctest.Wait()
			fail(p.links[2])
			begin := time.Now()
			q := quorumError(t, l.Unlock(t.Context()))
			if took := time.Since(begin); took > time.Second || q.NodeErrors[2] == nil {
				t.Errorf("after %v: %v", took, q)
			}
		})
	}
}

func TestStopRenewingLeavesOneLeaseToExpire(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		var renewals atomic.Int32
		l := w.instance(t, redlock.Config{}).NewLock("k", redlock.WithAutoRenew(10*time.Second),
			redlock.WithRenewalTimer(func(time.Duration) { renewals.Add(1) }))
		for range 2 {
			must.Succeed(t, l.Lock(t.Context()))
			time.Sleep(45 * time.Second)
			l.StopRenewing()
			until := l.ValidUntil()
			<-l.Lost()
			if n := renewals.Swap(0); n != 4 || !time.Now().Equal(until) || redlock.ReasonForLoss(l.Err()) != redlock.LossExpired {
				t.Errorf("lost %v late, after %d renewals: %v", time.Since(until), n, l.Err())
			}
		}
	})
}

func TestCallsToSilentServersEndOnTime(t *testing.T) {
	const ot, short = 500 * time.Millisecond, 50 * time.Millisecond
	type call func(ctx context.Context, m *redlock.Manager, held *redlock.Lock) error
	tryLock := func(ctx context.Context, m *redlock.Manager, _ *redlock.Lock) error {
		return m.NewLock("free").TryLock(ctx)
	}
	unlock := func(ctx context.Context, _ *redlock.Manager, held *redlock.Lock) error { return held.Unlock(ctx) }
	verify := func(ctx context.Context, m *redlock.Manager, _ *redlock.Lock) error { return m.Verify(ctx) }
	for name, c := range map[string]struct {
		call                  call
		deadline, least, most time.Duration
	}{
		"TryLock":                      {tryLock, time.Hour, ot, 2 * ot},
		"TryLock with a deadline":      {tryLock, short, short, short},
		"Unlock":                       {unlock, time.Hour, ot, ot},
		"Unlock with an ended context": {unlock, 0, ot, ot},
		"Verify":                       {verify, time.Hour, ot, 3 * time.Second},
		"Verify with a deadline":       {verify, short, short, short},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, w world) {
				p := w.instanceWithReadTimeout(t, -1, redlock.Config{OperationTimeout: ot, Attempts: 1})
				held := p.NewLock("held")
				must.Succeed(t, held.TryLock(t.Context()))
				time.Sleep(time.Second)
				p.each((*bubble.Link).Silence)
				defer p.each((*bubble.Link).Mend)
				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				begin := time.Now()
				err := c.call(ctx, p.Manager, held)
				if took := time.Since(begin); err == nil || took < c.least || took > c.most {
					t.Errorf("it returns %v after %v, want an error after %v to %v", err, took, c.least, c.most)
				}
			})
		})
	}
}
