package clients

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

const prefix = "app:"

// prefixHook puts a prefix before each key, in place. Applications do that because go-redis has no option for it.
type prefixHook struct {
	knowsPTTL bool
	commands  atomic.Int64
}

func (*prefixHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h *prefixHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		h.change(cmd)
		return next(ctx, cmd)
	}
}

func (h *prefixHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			h.change(cmd)
		}
		return next(ctx, cmds)
	}
}

func (h *prefixHook) change(cmd redis.Cmder) {
	h.commands.Add(1)
	keys := cmd.Args()[:0]
	switch args, name := cmd.Args(), cmd.Name(); {
	case name == "eval", name == "evalsha":
		keys = args[3 : 3+args[2].(int)]
	case name == "set", name == "pttl" && h.knowsPTTL:
		keys = args[1:2]
	}
	for i, key := range keys {
		keys[i] = prefix + key.(string)
	}
}

func (h *prefixHook) setup(t *testing.T, addr string) redlock.Node {
	c := newClient(t, addr, func(*redis.Options) {})
	c.AddHook(h)
	return c
}

// withPrefix runs f on new servers, which know no script, with a hook that knows PTTL and with one that does not. Afterwards every key
// must have the prefix exactly once.
func withPrefix(t *testing.T, f func(t *testing.T, d *deployment, h *prefixHook)) {
	t.Parallel()
	for name, knowsPTTL := range map[string]bool{"with PTTL": true, "without PTTL": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onOneAndThree(t, func(t *testing.T, d *deployment) {
				f(t, d, &prefixHook{knowsPTTL: knowsPTTL})
				for _, server := range d.servers {
					wantOnePrefix(t, server.Client())
				}
			})
		})
	}
}

func wantOnePrefix(t *testing.T, admin *redis.Client) {
	t.Helper()
	keys, err := admin.Keys(t.Context(), "*").Result()
	must.Succeed(t, err)
	if len(keys) == 0 {
		t.Error("the server has no keys")
	}
	for _, key := range keys {
		if !strings.HasPrefix(key, prefix) || strings.Count(key, prefix) != 1 {
			t.Errorf("the server has the key %q", key)
		}
	}
}

func TestPrefixHookLeavesOneHolder(t *testing.T) {
	withPrefix(t, func(t *testing.T, d *deployment, h *prefixHook) {
		first := d.manager(t, h.setup, patient).NewLock("k", redlock.WithQuorumFencing("fence"))
		second := d.manager(t, h.setup, patient).NewLock("k", redlock.WithQuorumFencing("fence"), redlock.WithAttempts(1))
		acquire(t, first)
		if second.TryLock(t.Context()) == nil {
			t.Fatalf("two holders, with the tokens %d and %d", first.FencingToken(), second.FencingToken())
		}
		for _, proxy := range d.proxies {
			proxy.CutOnReply("")
		}
		must.Succeed(t, first.Extend(t.Context(), time.Minute))
		wantReleased(t, first.Unlock(t.Context()))
		must.Succeed(t, second.Lock(t.Context()))
		if second.FencingToken() <= first.FencingToken() {
			t.Errorf("token %d follows %d", second.FencingToken(), first.FencingToken())
		}
	})
}

func TestWaiterUnderAPrefixHookBacksOff(t *testing.T) {
	withPrefix(t, func(t *testing.T, d *deployment, h *prefixHook) {
		holder := d.manager(t, h.setup, patient).NewLock("k")
		acquire(t, holder)
		for _, server := range d.servers { // Lock returns with a majority, and the waiter could overtake it on the last node.
			admin := server.Client()
			wait.For(t, "the node has the lease", func() bool { return admin.Exists(t.Context(), prefix+"k").Val() == 1 })
		}
		waiter := d.manager(t, h.setup, patient).NewLock("k", redlock.WithMaxWait(time.Second))
		before := h.commands.Load()
		if waiter.Lock(t.Context()) == nil {
			t.Fatal("two holders")
		}
		if sent := int(h.commands.Load()-before) / len(d.servers); sent > 60 {
			t.Errorf("a second of waiting has cost %d commands on each node", sent)
		}
	})
}

func TestPrefixHookLeavesOneLeader(t *testing.T) {
	withPrefix(t, func(t *testing.T, d *deployment, h *prefixHook) {
		var leaders atomic.Int32
		var lastEpoch atomic.Uint64
		work := func(ctx context.Context) error {
			defer leaders.Add(-1)
			epoch, _ := election.EpochFrom(ctx)
			if n, last := leaders.Add(1), lastEpoch.Swap(epoch); n != 1 || epoch <= last {
				t.Errorf("%d leaders, and epoch %d after %d", n, epoch, last)
			}
			time.Sleep(300 * time.Millisecond)
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
		defer cancel()
		var candidates sync.WaitGroup
		for range 3 {
			cfg := election.Config{Manager: d.manager(t, h.setup, patient), Name: "e", QuorumFencing: true}
			candidates.Go(func() {
				if err := election.Lead(ctx, cfg, work); err != nil {
					t.Error(err)
				}
			})
		}
		candidates.Wait()
	})
}

func TestPrefixHookRunsEachTickOnce(t *testing.T) {
	withPrefix(t, func(t *testing.T, d *deployment, h *prefixHook) {
		var ticks sync.Map
		var runs atomic.Int32
		job := cronjob.Job{Name: "j", Schedule: cronjob.Every(time.Second), Run: func(_ context.Context, tick time.Time, _ uint64) error {
			if _, hasRun := ticks.LoadOrStore(tick.Unix(), true); hasRun {
				t.Errorf("the tick %v runs twice", tick)
			}
			runs.Add(1)
			return nil
		}}
		ctx, cancel := context.WithCancel(t.Context())
		var replicas sync.WaitGroup
		defer replicas.Wait()
		defer cancel()
		for range 3 {
			jobs, err := cronjob.New(cronjob.Config{Manager: d.manager(t, h.setup, patient)}, job)
			must.Succeed(t, err)
			replicas.Go(func() { _ = jobs.Run(ctx) })
		}
		wait.For(t, "three ticks have run", func() bool { return runs.Load() >= 3 })
	})
}
