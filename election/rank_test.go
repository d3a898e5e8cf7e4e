package election

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

const (
	defaultLease = candidate.DefaultLeaseDuration
	defaultRetry = candidate.DefaultRetryPeriod
)

// contest is an election with default durations, in virtual time.
type contest struct {
	*testing.T
	h      *history
	server *miniredis.Miniredis
}

func inContest(t *testing.T, f func(c contest)) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		f(contest{t, newHistory(), server})
	})
}

// join starts a candidate, and lets it read the lease.
func (c contest) join(name string, priority int, change ...func(*Config)) *replica {
	r := newCandidate(c.T, c.h, c.server, name, append(change, func(cfg *Config) { cfg.Priority = priority })...).run()
	time.Sleep(100 * time.Millisecond)
	return r
}

// wantLeaders fails the test unless these candidates have led so far, in this order.
func (c contest) wantLeaders(want ...string) {
	c.Helper()
	var got []string
	for _, e := range c.h.of("", "started") {
		got = append(got, e.who)
	}
	if !slices.Equal(got, want) {
		c.Fatalf("%v have led, want %v:%v", got, want, c.h)
	}
}

func (c contest) wantReason(m *redlock.Manager, term int, want redlock.EndReason) {
	c.Helper()
	terms, err := History(c.Context(), m, "ns", "name")
	if err != nil || terms[term].Reason != want {
		c.Errorf("the history is %v, %v; want %q for term %d", terms, err, want, term)
	}
}

// unless returns a CanWork that fails while broken is set.
func unless(broken *atomic.Bool) func(*Config) {
	return func(cfg *Config) {
		cfg.CanWork = func(context.Context) error {
			if broken.Load() {
				return errors.New("the API server does not answer")
			}
			return nil
		}
	}
}

func TestFreeLeaseGoesToTheBestCandidate(t *testing.T) {
	for _, end := range []string{"release", "crash"} {
		t.Run(end, func(t *testing.T) {
			inContest(t, func(c contest) {
				leader := c.join("leader", 9)
				c.join("near", 0)
				c.join("far", 5).link.Delay(bubble.Both, 40*time.Millisecond)
				c.join("middle", 3)
				within := 200 * time.Millisecond
				if end == "crash" {
					leader.link.Cut()
					within += defaultLease
				}
				leader.end()
				time.Sleep(within)
				c.wantLeaders("leader", "far")
			})
		})
	}
}

func TestBetterCandidatesThatHaveDiedDelayOneHandover(t *testing.T) {
	inContest(t, func(c contest) {
		leader, dead := c.join("leader", 9), c.join("dead", 5)
		c.join("worst", 0)
		second := c.join("second", 3)
		dead.link.Cut()
		leader.end()
		time.Sleep(defaultRetry + 10*time.Millisecond)
		c.wantLeaders("leader", "second")
		time.Sleep(defaultRetry)
		second.end()
		time.Sleep(10 * time.Millisecond)
		c.wantLeaders("leader", "second", "worst")
	})
}

func TestCandidateThatCannotWorkLeadsAtOnceIfItIsAlone(t *testing.T) {
	inContest(t, func(c contest) {
		var broken atomic.Bool
		broken.Store(true)
		r := c.join("alone", 0, unless(&broken))
		if l, _ := readRecord(c.T, r.m); !r.IsLeader() || !l.Unable {
			c.Errorf("it leads: %v; others read %+v", r.IsLeader(), l)
		}
	})
}

func TestPriorityMustFit32Bits(t *testing.T) {
	inContest(t, func(c contest) {
		cfg, large := c.join("a", 0).cfg, int64(1)<<31
		cfg.Priority = int(large)
		const want = "election: Config.Priority is 2147483648: it must be from -2147483648 to 2147483647"
		if _, err := New(cfg); err == nil || err.Error() != want {
			c.Errorf("the error is %v", err)
		}
	})
}
