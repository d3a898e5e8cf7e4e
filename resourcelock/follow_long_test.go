//go:build long || !race

package resourcelock_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/klog/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// It logs an error once per RetryPeriod at most, and waits again afterwards.
func TestWaitingFollowerSurvivesAnOutage(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		newCandidate(t, s.Manager(t), "a", fast).run(t)
		time.Sleep(time.Second)
		m, network := s.Remote(t)
		ops := new(opsLock)
		b := newCandidate(t, m, "b", fast, ops.record).run(t)
		time.Sleep(3 * retryPeriod)
		network.Each((*bubble.Link).Silence)
		start := time.Now()
		time.Sleep(time.Minute)
		if n := len(ops.since(start)); n > int(time.Minute/retryPeriod)+1 {
			t.Errorf("%d calls in a minute of silence", n)
		}
		network.Mend()
		time.Sleep(3 * retryPeriod)
		if got := b.elector.GetLeader(); got != "a" {
			t.Errorf("b sees %q", got)
		}
	})
}

// During a handover and a crash, client-go logs at most one error for each candidate that was not the first.
func TestFollowersDoNotLogErrors(t *testing.T) {
	for _, mode := range []option{fast, func(*resourcelock.Config, *leaderelection.LeaderElectionConfig) {}} {
		redisnodes.InBoth(t, func(t *testing.T, s servers) {
			var mu sync.Mutex
			var errs []string
			ctx := klog.NewContext(t.Context(), funcr.New(func(_, line string) {
				mu.Lock()
				defer mu.Unlock()
				if strings.Contains(line, `"error"=`) {
					errs = append(errs, line)
				}
			}, funcr.Options{}))
			crashed(t, s, "crashed")
			var cs []*candidate
			for _, name := range []string{"a", "b", "c"} {
				cs = append(cs, newCandidate(t, s.Manager(t), name, mode).runIn(t, ctx))
			}
			time.Sleep(time.Minute)
			theLeader(t, cs...).stop()
			time.Sleep(time.Minute)
			mu.Lock()
			defer mu.Unlock()
			if len(errs) > 4 {
				t.Errorf("%d errors:\n%s", len(errs), strings.Join(errs, "\n"))
			}
		})
	}
}
