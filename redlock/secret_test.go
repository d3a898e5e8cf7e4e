package redlock_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// leakDetector records what is logged and returned, and the tokens that were sent.
type leakDetector struct {
	mu     sync.Mutex
	texts  []string
	tokens map[string]bool
}

func (e *leakDetector) record(what ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.texts = append(e.texts, fmt.Sprint(what...))
}

func (e *leakDetector) sent(cmd redis.Cmder) {
	args, token := cmd.Args(), ""
	switch name := strings.ToLower(fmt.Sprint(args[0])); {
	case name == "set":
		token = fmt.Sprint(args[2])
	case strings.HasPrefix(name, "eval"):
		if first := 3 + args[2].(int); first < len(args) {
			token = fmt.Sprint(args[first])
		}
	}
	if len(token) >= 40 {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.tokens[token[:40]] = true
	}
}

func (e *leakDetector) DialHook(next redis.DialHook) redis.DialHook { return next }

func (e *leakDetector) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			e.sent(cmd)
		}
		return next(ctx, cmds)
	}
}

func (e *leakDetector) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		e.sent(cmd)
		return next(ctx, cmd)
	}
}

// A token is a capability: neither it nor a recognisable part of it is in an error or a log.
func TestTokensAreInNoErrorAndNoLog(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"healthy servers":       nil,
		"servers without SET":   {"--rename-command", "SET", ""},
		"servers without Lua":   {"--rename-command", "EVALSHA", "", "--rename-command", "EVAL", ""},
		"servers out of memory": {"--maxmemory", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &site{servers: redistest.StartN(t, 3, redistest.WithArgs(args...))}
			for _, srv := range s.servers {
				s.proxies = append(s.proxies, redistest.NewProxy(t, srv.Addr()))
			}
			e := &leakDetector{tokens: make(map[string]bool)}
			cfg := redlock.Config{
				Expiry: time.Second, OperationTimeout: 50 * time.Millisecond, RetryDelay: 5 * time.Millisecond,
				Logger: funcr.New(func(prefix, args string) { e.record(prefix, args) }, funcr.Options{Verbosity: 127}),
			}
			nodes := s.clients(t)
			for _, n := range nodes {
				n.(*redis.Client).AddHook(e)
			}
			exerciseFailures(t, s, e, realManager(t, nodes, cfg))
			exerciseFailures(t, s, e, realManager(t, nodes[:1], cfg), redlock.WithFencingToken("f"))
			e.mu.Lock() // something may still be settled
			defer e.mu.Unlock()
			if len(e.tokens) == 0 || len(e.texts) < 10 {
				t.Fatalf("%d tokens, %d texts: this test proves nothing", len(e.tokens), len(e.texts))
			}
			for token := range e.tokens {
				for _, text := range e.texts {
					if i := strings.Index(text, token[:10]); i >= 0 {
						t.Errorf("a token is in %q", text)
					}
				}
			}
		})
	}
}

// exerciseFailures runs a lease through all kinds of failures, and records everything that is logged or returned.
func exerciseFailures(t *testing.T, s *site, e *leakDetector, m *redlock.Manager, opts ...redlock.LockOption) {
	ctx := t.Context()
	a, b := m.NewLock("k", opts...), m.NewLock("k", append(opts, redlock.WithAutoRenew(20*time.Millisecond), redlock.WithMetadata("m"))...)
	e.record(a.TryLock(ctx), b.TryLock(ctx), a.Extend(ctx, time.Second), a.Unlock(ctx), b.TryLock(ctx))
	time.Sleep(50 * time.Millisecond)
	each := func(f func(*redistest.Proxy)) {
		for _, p := range s.proxies {
			f(p)
		}
	}
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	each(func(p *redistest.Proxy) { p.Hold(redistest.ToClient) })
	e.record(a.TryLock(short), b.Extend(ctx, time.Second), b.Unlock(ctx), a.Lock(short))
	each(func(p *redistest.Proxy) { p.Release(redistest.Both) })
	e.record(b.TryLock(ctx))
	for _, srv := range s.servers {
		srv.Client().FlushAll(ctx)
	}
	time.Sleep(50 * time.Millisecond) // the renewal finds nothing
	e.record(b.Unlock(ctx), a.TryLock(ctx))
	each((*redistest.Proxy).Refuse)
	e.record(a.Unlock(ctx), a.TryLock(ctx))
	each((*redistest.Proxy).Accept)
	h, held, err := m.Holder(ctx, "k")
	e.record(h, held, err)
	for _, srv := range s.servers {
		srv.Client().FlushAll(ctx)
		srv.Client().RPush(ctx, "k", "a list")
	}
	e.record(a.TryLock(ctx), b.TryLock(ctx))
	for _, srv := range s.servers {
		srv.Client().FlushAll(ctx)
	}
	for _, l := range []*redlock.Lock{a, b} {
		e.record(fmt.Sprintf("%v %s", l.Key(), l.Unlock(ctx)))
	}
}

// The key of another lease is given as the counter by mistake.
func TestTokenOfALeaseIsNotQuotedAsACounter(t *testing.T) {
	onBoth(t, func(t *testing.T, c *redis.Client) {
		m := realManager(t, []redlock.Node{c}, redlock.Config{})
		other := m.NewLock(redistest.Key(t))
		must.Succeed(t, other.TryLock(t.Context()))
		token := c.Get(t.Context(), other.Key()).Val()
		_, err := m.LastToken(t.Context(), other.Key())
		for _, err := range []error{err, m.NewLock(redistest.Key(t), redlock.WithFencingToken(other.Key())).TryLock(t.Context())} {
			if err == nil || strings.Contains(err.Error(), token[:10]) {
				t.Errorf("error is %v", err)
			}
		}
	})
}
