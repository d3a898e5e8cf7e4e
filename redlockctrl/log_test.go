package redlockctrl

import (
	"regexp"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
)

func TestFollowerLogsEachLeaderOnce(t *testing.T) {
	following := regexp.MustCompile(`Following the leader.*"leader"="(.*)"`)
	for _, c := range []Config{{}, {OrLease: true}} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var leaders []string
			logger := funcr.New(func(_, line string) {
				mu.Lock()
				defer mu.Unlock()
				if match := following.FindStringSubmatch(line); match != nil {
					leaders = append(leaders, match[1])
				}
			}, funcr.Options{})
			w := newJobWorld(t, time.Hour)
			first, second := w.start(c), w.start(c)
			c.Priority = -1
			w.start(c, func(p *jobPod) { p.logger = logger })
			time.Sleep(time.Minute)
			first.stop()
			time.Sleep(time.Minute)
			mu.Lock()
			defer mu.Unlock()
			if want := []string{first.Lock.Identity(), second.Lock.Identity()}; !slices.Equal(leaders, want) {
				t.Errorf("the log names the leaders %q, want %q", leaders, want)
			}
		})
	}
}
