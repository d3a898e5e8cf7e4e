package shards

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

var errBroken = errors.New("password refused")

// wantFewUnledWith adds a member that does not work to two that do, and fails the test if that costs them shards for long.
func (g *group) wantFewUnledWith(broken func(*Config)) {
	g.join("b")
	g.join("c")
	time.Sleep(3 * retryPeriod)
	g.wantEven(2)
	g.join("a", broken)
	unled := 0
	const seconds = 5 * 60
	for range seconds {
		time.Sleep(time.Second)
		counts := g.counts()
		unled += counts[""] + counts["a"]
	}
	if unled > g.shards*seconds/20 {
		g.t.Errorf("%d shards were without a leader that works for %ds in sum, within %ds", g.shards, unled, seconds)
	}
}

// withoutLeases is a client whose Redis user has rights on the list of members only.
type withoutLeases struct{}

type noPermission struct{}

func (noPermission) Error() string { return "NOPERM No permissions to access a key" }
func (noPermission) RedisError()   {}

func (withoutLeases) DialHook(next redis.DialHook) redis.DialHook { return next }

func (withoutLeases) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if isRefused(cmd) {
			cmd.SetErr(noPermission{})
			return noPermission{}
		}
		return next(ctx, cmd)
	}
}

func (withoutLeases) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		var allowed []redis.Cmder
		for _, cmd := range cmds {
			if isRefused(cmd) {
				cmd.SetErr(noPermission{})
			} else {
				allowed = append(allowed, cmd)
			}
		}
		if len(allowed) == 0 {
			return nil
		}
		return next(ctx, allowed)
	}
}

func isRefused(cmd redis.Cmder) bool {
	return slices.ContainsFunc(cmd.Args(), func(arg any) bool { return strings.HasSuffix(fmt.Sprint(arg), ":lease") })
}

func TestMemberTakesItsShareOnceItHasRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 6)
		g.join("b")
		time.Sleep(3 * retryPeriod)
		recovered := time.Now().Add(5 * time.Second)
		g.join("a", withWork(func(ctx context.Context, _ int) error {
			if time.Now().Before(recovered) {
				return errBroken
			}
			<-ctx.Done()
			return nil
		}))
		time.Sleep(5 * leaseDuration)
		g.wantEven(2)
	})
}

func TestFailuresAtTheSameTimeCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFailures(leaseDuration)
		for shard := range 100 {
			go f.record(shard)
		}
		time.Sleep(4*leaseDuration - time.Second)
		if !f.has(anyShard) || !f.has(7) || f.has(100) {
			t.Error("the failures are not known, or there are more")
		}
		time.Sleep(time.Second)
		if f.has(anyShard) || f.has(7) {
			t.Error("the failures are not forgotten after four LeaseDurations")
		}
	})
}
