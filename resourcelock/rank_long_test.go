//go:build long || !race

package resourcelock_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redisnodes"
)

func TestFarFollowerWithAPriorityWinsEveryHandover(t *testing.T) {
	redisnodes.InBoth(t, func(t *testing.T, s servers) {
		for round := range 10 {
			leader := newCandidate(t, s.Manager(t), fmt.Sprint("leader", round), withPriority(9)).run(t)
			time.Sleep(time.Second)
			m, network := s.Remote(t)
			network.Each(func(l *bubble.Link) { l.Delay(bubble.Both, 20*time.Millisecond) })
			far := newCandidate(t, m, "far", fast, withPriority(1)).run(t)
			near := newCandidate(t, s.Manager(t), "near", fast).run(t)
			time.Sleep(3 * retryPeriod)
			leader.stop()
			time.Sleep(time.Second)
			if got := theLeader(t, far, near); got != far {
				t.Fatalf("in round %d %s leads", round, got.name)
			}
			near.stop()
			<-near.done
			far.stop()
			<-far.done
		}
	})
}
