//go:build servers

package servers

import (
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// defaults are the durations of a user who sets none.
var defaults = durations{15 * time.Second, 10 * time.Second, 2 * time.Second}

var (
	inProcess = []kind{byElector, byLeaderElector, byShard, byJob}
	allKinds  = append([]kind{byCommand}, inProcess...)
)

// slack is added to a limit for the round trips of the last step, the start of a command, and the glances of the judge.
const slack = time.Second

// startWithin bounds the steps before a fault, in which many tests start their processes at once.
const startWithin = 30 * time.Second

// seedConfig is not Volatile. Its timeout lets a busy machine release the lease: client-go tries that only once.
var seedConfig = redlock.Config{OperationTimeout: 3 * time.Second}

// field has a contest for each kind of candidate, side by side on the same servers. The candidates use package connect, and have
// no floor for their epochs.
type field []*contest

// newField returns contests without candidates.
func newField(t *testing.T, r route, dur durations, config redlock.Config, kinds ...kind) (f field) {
	for _, k := range kinds {
		f = append(f, newConnected(t, r, k, redistest.Key(t), dur, config))
	}
	return f
}

func newConnected(t *testing.T, r route, k kind, name string, dur durations, config redlock.Config) *contest {
	c := &contest{t: t, fault: t.Name(), kind: k, name: name, route: r, durations: dur, config: config}
	c.resource.noFloor, c.judge.glances = true, true
	c.judge.start(t, c.all, c.verify)
	return c
}

// at is the route of candidates that all have the same address.
func at(address string) route { return func(string) string { return address } }

// start lets "first" lead and "second" follow.
func (f field) start() field {
	f[0].t.Helper()
	f.join("first")
	f.awaitTerm(1, time.Now(), startWithin)
	f.join("second")
	f.settle()
	return f
}

// settle waits until the followers have seen the terms. The time in which the machine is busy does not count.
func (f field) settle() { f[0].judge.await(time.Now(), settleTime, func() bool { return false }) }

// seed gives each election a released term, so that a Volatile candidate need not wait for its first one.
func (f field) seed() field {
	f[0].t.Helper()
	var seeds field
	for _, x := range f {
		seeds = append(seeds, newConnected(x.t, x.route, x.kind, x.name, x.durations, seedConfig))
	}
	seeds.join("seed")
	seeds.awaitTerm(1, time.Now(), startWithin)
	seeds.end("seed")
	return f
}

func (f field) join(name string) {
	for _, x := range f {
		x.join(name)
	}
}

// end ends the candidates with that name.
func (f field) end(name string) {
	f.each(func(x *contest) {
		for _, cand := range x.all() {
			if cand.name == name {
				cand.end()
			}
		}
	})
}

// each calls check for all contests at once, because they share the time. check must not call Fatal.
func (f field) each(check func(*contest)) {
	var group sync.WaitGroup
	for _, x := range f {
		group.Go(func() { check(x) })
	}
	group.Wait()
}

// awaitTerm ends the test unless the n-th term of every contest begins in time.
func (f field) awaitTerm(n int, begin time.Time, within time.Duration) {
	f.each(func(x *contest) { x.awaitTerm(n, begin, within) })
	for _, x := range f {
		if len(x.judge.history()) < n {
			x.t.FailNow()
		}
	}
}

// wantKept checks that each first term has lasted without a gap. Then it hands over, so that the order of epochs is judged too.
// The handover may take longer by extra.
func (f field) wantKept(failed time.Time, extra time.Duration) {
	f.each(func(x *contest) {
		if x.wantUnbroken(failed) {
			x.concludeWithin(failed, failed, extra+x.pollPeriod()+slack)
		}
	})
}

// wantUnbroken fails the test, and returns false, unless the first term has lasted without a gap.
func (c *contest) wantUnbroken(since time.Time) bool {
	c.t.Helper()
	terms, gap := len(c.judge.history()), c.judge.longestGap(since)
	if terms != 1 || gap > 0 {
		c.t.Errorf("%v: there were %d terms, and nobody led for %v: %s", c, terms, gap, c.logs())
		return false
	}
	return true
}

// wantReplaced checks that each contest gets exactly one more term, within d and one poll. It adds a line to the table.
func (f field) wantReplaced(failed time.Time, d time.Duration) {
	f.each(func(x *contest) {
		next, ok := x.awaitTerm(2, failed, d+x.pollPeriod()+slack)
		if !ok {
			return
		}
		x.t.Logf("%v: %s leads %v after the fault", x, next.Who, next.From.Sub(failed))
		time.Sleep(settleTime)
		x.wantTerms(2, failed)
		x.record(x.row(failed, next.From), -1)
	})
}

// renewPeriod is the time between two renewals.
func (c *contest) renewPeriod() time.Duration {
	switch c.kind {
	case byJob:
		return c.lease / 3
	case byCommand:
		return c.lease * 2 / 15
	default:
		return c.retry
	}
}

// pollPeriod is the longest time between two attempts of a follower that nothing wakes.
func (c *contest) pollPeriod() time.Duration {
	switch c.kind {
	case byJob:
		return c.lease * 2 / 5 // 8/30 of the lease, and half of that as jitter
	case byLeaderElector:
		return c.retry * 22 / 10
	default:
		return c.renewPeriod()
	}
}

// together runs subtests at the same time, whatever -parallel is. They spend their time waiting for leases.
func together(t *testing.T, subtests map[string]func(*testing.T)) {
	var group sync.WaitGroup
	for name, run := range subtests {
		group.Go(func() { t.Run(name, run) })
	}
	group.Wait()
}
