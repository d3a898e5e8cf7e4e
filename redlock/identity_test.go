package redlock_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// noInfoInScripts is a hook that makes a server refuse INFO only in scripts: they call SAVE instead, which no script may. It calls
// asked after each pipeline that has only INFO.
type noInfoInScripts struct{ asked func() }

func (noInfoInScripts) DialHook(next redis.DialHook) redis.DialHook { return next }

func (noInfoInScripts) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		replaceInfo(cmd)
		return next(ctx, cmd)
	}
}

func (h noInfoInScripts) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			replaceInfo(cmd)
		}
		err := next(ctx, cmds)
		if len(cmds) == 1 && cmds[0].Name() == "info" {
			h.asked()
		}
		return err
	}
}

func replaceInfo(cmd redis.Cmder) {
	if cmd.Name() == "eval" {
		cmd.Args()[1] = strings.ReplaceAll(cmd.Args()[1].(string), "'INFO'", "'SAVE'")
	}
}

func TestFailoverIsNoticedWhereScriptsMayNotCallInfo(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"before the acquisition", "between INFO and the script"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			s := redistest.StartN(t, 2, redistest.WithArgs("--repl-diskless-sync-delay", "0"))
			var afterInfo atomic.Pointer[func()]
			contender := func(s *redistest.Server) *redlock.Lock {
				client := dial(t, s.Addr())
				client.AddHook(noInfoInScripts{func() {
					if f := afterInfo.Swap(nil); f != nil {
						(*f)()
					}
				}})
				l, _ := delayed(realManager(t, []redlock.Node{client}, redlock.Config{}))
				return l
			}
			follow(t, s[1], s[0])
			first := contender(s[0])
			for range 2 { // without a failover nothing is delayed
				must.Succeed(t, first.TryLock(t.Context()))
				must.Succeed(t, first.Unlock(t.Context()))
			}
			wait.For(t, "the replica has the second release", func() bool {
				return strings.HasPrefix(s[1].Client().Get(t.Context(), "k:term").Val(), "closed:2:")
			})
			promote := func() { _ = s[1].Client().ReplicaOf(context.Background(), "NO", "ONE") }
			newcomer := contender(s[1])
			if when == "before the acquisition" {
				promote()
			} else {
				afterInfo.Store(&promote)
				wantIs(t, newcomer.TryLock(t.Context()), redlock.ErrNotAcquired)
			}
			wait.For(t, "the lock delay has begun", func() bool {
				err := newcomer.TryLock(t.Context())
				if err == nil {
					t.Fatal("the new primary has granted the lease at once")
				}
				return redlock.DelayOf(err) > 0
			})
		})
	}
}

func TestFirstReplicaIsNoLossOfData(t *testing.T) {
	t.Parallel()
	s := redistest.StartN(t, 2, redistest.WithArgs("--repl-diskless-sync-delay", "0"))
	l, _ := delayed(realManager(t, []redlock.Node{dial(t, s[0].Addr())}, redlock.Config{}))
	must.Succeed(t, l.TryLock(t.Context()))
	must.Succeed(t, l.Unlock(t.Context()))
	follow(t, s[1], s[0])
	must.Succeed(t, l.TryLock(t.Context()))
	must.Succeed(t, l.Unlock(t.Context()))

	// The same process may have lost writes while it was a replica.
	wait.For(t, "the replica has the release", func() bool {
		return strings.HasPrefix(s[1].Client().Get(t.Context(), "k:term").Val(), "closed:2:")
	})
	must.Succeed(t, s[1].Client().ReplicaOf(t.Context(), "NO", "ONE").Err())
	follow(t, s[0], s[1])
	must.Succeed(t, s[0].Client().ReplicaOf(t.Context(), "NO", "ONE").Err())
	if err := l.TryLock(t.Context()); redlock.DelayOf(err) == 0 {
		t.Errorf("after a failover and back the error is %v", err)
	}
}

func TestRedisWithoutPersistenceIsLoggedOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		options  []redistest.Option
		volatile bool
		want     int32
	}{
		"no persistence": {want: 1},
		"Volatile":       {volatile: true},
		"appendonly":     {options: []redistest.Option{redistest.WithAOF()}},
	} {
		t.Run(name, func(t *testing.T) {
			var lines atomic.Int32
			log := funcr.New(func(_, line string) {
				if strings.Contains(line, "set redlock.Config.Volatile") {
					lines.Add(1)
				}
			}, funcr.Options{})
			cfg := redlock.Config{Volatile: c.volatile, Logger: log, OperationTimeout: 5 * time.Second}
			m := realManager(t, []redlock.Node{dial(t, redistest.Start(t, c.options...).Addr())}, cfg)
			for range 3 {
				_, witness := delayed(m)
				_, _, err := witness.Holder(t.Context(), time.Second)
				must.Succeed(t, err)
			}
			must.Succeed(t, m.Close()) // it waits for the question and the log
			if lines.Load() != c.want {
				t.Errorf("%d lines name the setting, want %d", lines.Load(), c.want)
			}
		})
	}
}
