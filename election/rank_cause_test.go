package election

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// counting returns a Logger that counts the lines with a text.
func counting(text string, count *atomic.Int32) func(*Config) {
	return func(cfg *Config) {
		cfg.Logger = funcr.New(func(_, line string) {
			if strings.Contains(line, text) {
				count.Add(1)
			}
		}, funcr.Options{})
	}
}

func TestStepDownHasABareCauseAndItsReasonInTheLog(t *testing.T) {
	for reason, row := range map[redlock.EndReason]struct {
		followerPriority int
		line             string
	}{
		redlock.EndUnable:      {0, `stepping down: it cannot work: the API server does not answer"`},
		redlock.EndOutranked:   {2, `"leaderPriority"=1 "leaderCanWork"=true "priority"=2`},
		redlock.EndSteppedDown: {0, `"reason"="leader is stepping down"`},
	} {
		t.Run(string(reason), func(t *testing.T) {
			inContest(t, func(c contest) {
				var broken atomic.Bool
				var lines atomic.Int32
				cause := make(chan error, 2)
				recoversWhileStopping := func(cfg *Config) {
					cfg.Callbacks.OnStartedLeading = func(ctx context.Context) {
						<-ctx.Done()
						cause <- context.Cause(ctx)
						time.Sleep(time.Millisecond)
						broken.Store(false)
						time.Sleep(2 * defaultRetry)
					}
				}
				log := counting(row.line, &lines)
				leader := c.join("leader", 1, unless(&broken), recoversWhileStopping, log)
				c.join("follower", row.followerPriority, log)
				broken.Store(reason == redlock.EndUnable)
				if reason == redlock.EndSteppedDown {
					must.Succeed(c.T, RequestStepDown(c.Context(), leader.m, "ns", "name"))
				}
				if got := <-cause; got != ErrSteppedDown {
					c.Errorf("the cause is %q, want the bare ErrSteppedDown", got)
				}
				time.Sleep(2*defaultRetry + time.Second/2)
				c.wantLeaders("leader", "follower")
				c.wantReason(leader.m, 0, reason)
				if lines.Load() != 1 {
					c.Errorf("%d lines have %s, want 1", lines.Load(), row.line)
				}
			})
		})
	}
}
