//go:build servers

package servers

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

const (
	namespace = "servers"

	// backWithin is how soon somebody leads again after the servers are back.
	backWithin = 5 * time.Second

	// settleTime is how long is looked on after that: whatever goes wrong then has time to.
	settleTime = 3 * time.Second
)

// deployment is a Redis as its users see it: each call makes the clients of another process, with the default options.
type deployment func(t *testing.T) []redlock.Node

// contest is an election between two candidates of one kind.
type contest struct {
	t          *testing.T
	fault      string // what fails in this test, as the table calls it
	kind       kind
	name       string
	deployment deployment
	durations
	config      redlock.Config
	sentinelURL string // for byCommand: a client does not tell it
	resource    resource
	judge       judge
	mayOverlap  time.Duration // how long two may lead at a time: where the servers forget

	mu         sync.Mutex
	candidates []*candidate
}

// newContest has two candidates take part, of which the first leads.
func newContest(t *testing.T, d deployment, fault string, k kind, name string, dur durations, change ...func(*contest)) *contest {
	t.Helper()
	c := &contest{t: t, fault: fault, kind: k, name: name, deployment: d, durations: dur}
	for _, f := range change {
		f(c)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	t.Cleanup(func() { cancel(); <-done; c.verify() })
	go func() { defer close(done); c.judge.watch(ctx, c.all) }()
	c.join("first")
	c.awaitTerm(1, time.Now(), backWithin+dur.lease)
	c.join("second")
	return c
}

// join adds a candidate.
func (c *contest) join(name string) *candidate {
	c.t.Helper()
	cand := &candidate{name: name, contest: c, log: new(logLines), nodes: c.deployment(c.t)}
	config := c.config
	config.Logger = cand.log.logger()
	var err error
	cand.manager, err = redlock.NewWithConfig(config, cand.nodes...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cand.manager.Close() })
	c.mu.Lock()
	c.candidates = append(c.candidates, cand)
	c.mu.Unlock()
	cand.start(c.t)
	return cand
}

func (c *contest) all() []*candidate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]*candidate(nil), c.candidates...)
}

func (c *contest) keys() (lease, counter string) {
	tag := fmt.Sprintf("{%s/%s}", namespace, c.name)
	return tag + ":lease", tag + ":epoch"
}

func (c *contest) leaseKey() string   { lease, _ := c.keys(); return lease }
func (c *contest) counterKey() string { _, counter := c.keys(); return counter }

func (c *contest) String() string { return fmt.Sprintf("%s, %s, %v", c.fault, c.kind, c.durations) }

// leader returns the current leader, or nil.
func (c *contest) leader() *candidate {
	for _, cand := range c.all() {
		if cand.epoch() != 0 {
			return cand
		}
	}
	return nil
}

// awaitTerm waits for the n-th term. It returns nothing if the term does not begin in time.
func (c *contest) awaitTerm(n int, begin time.Time, within time.Duration) (term, bool) {
	c.t.Helper()
	for {
		if h := c.judge.history(); len(h) >= n {
			return h[n-1], true
		}
		if c.judge.since(begin) > within {
			c.t.Errorf("%v: term %d has not begun within %v of %v; %s", c, n, within, begin.Format("05.000"), c.logs())
			return term{}, false
		}
		time.Sleep(lookInterval)
	}
}

// awaitLeader waits for a leader, and fails the test if there is none in time after the servers are back.
func (c *contest) awaitLeader(back time.Time, within time.Duration) {
	c.t.Helper()
	for ; c.leader() == nil; time.Sleep(lookInterval) {
		if c.judge.since(back) > within {
			c.t.Errorf("%v: nobody leads %v after the servers are back; %s", c, within, c.logs())
			return
		}
	}
}

// wantTerms fails the test unless there were that many terms so far. On a machine that was busy in the meantime, terms with short
// durations may be lost.
func (c *contest) wantTerms(want int, since time.Time) {
	c.t.Helper()
	h := c.judge.history()
	if len(h) > want && c.durations == short && c.judge.wasBusy(since) {
		c.t.Logf("%v: there were %d terms, on a busy machine", c, len(h))
	} else if len(h) != want {
		c.t.Errorf("%v: there were %d terms, want %d: %s", c, len(h), want, c.logs())
	}
}

// handOver ends the leader, and returns the time until another one leads, or -1 if none does.
func (c *contest) handOver(within time.Duration) time.Duration {
	c.t.Helper()
	leader, n := c.leader(), len(c.judge.history())
	if leader == nil {
		c.t.Errorf("%v: nobody leads who could hand over; %s", c, c.logs())
		return -1
	}
	begin := time.Now()
	leader.end()
	next, ok := c.awaitTerm(n+1, begin, within)
	if !ok {
		return -1
	}
	return next.from.Sub(begin)
}

// verify fails the test if two candidates led at the same time, or an epoch did not grow.
func (c *contest) verify() {
	if d := c.judge.longestOverlap(); d > c.mayOverlap && (c.mayOverlap == 0 || !c.judge.wasBusy(time.Time{})) {
		c.t.Errorf("%v: two led for %v: %s", c, d, c.logs())
	}
	c.judge.mu.Lock()
	faults := c.judge.faults
	c.judge.mu.Unlock()
	for _, f := range faults {
		c.t.Errorf("%v: %s", c, f)
	}
	h := c.judge.history()
	for i := 1; i < len(h); i++ {
		if h[i].epoch <= h[i-1].epoch {
			c.t.Errorf("%v: epoch %d came after %d", c, h[i].epoch, h[i-1].epoch)
		}
	}
}

// logs returns the terms so far, and the logs of the candidates.
func (c *contest) logs() string {
	var b strings.Builder
	for _, t := range c.judge.history() {
		fmt.Fprintf(&b, "\n  %s led under epoch %d from %s to %s", t.who, t.epoch, t.from.Format("05.000"), t.to.Format("05.000"))
	}
	for _, cand := range c.all() {
		fmt.Fprintf(&b, "\n  %s logged:\n\t%s", cand.name, cand.log)
	}
	return b.String()
}

// conclude makes the leader hand over, and adds a line to the table: the effect of the failure, and the duration of the handover
// after it.
func (c *contest) conclude(failed, back time.Time) {
	c.t.Helper()
	h, gap := c.judge.history(), c.judge.longestGap(failed)
	if len(h) == 0 {
		return
	}
	handover := c.handOver(c.handoverWithin())
	row := fmt.Sprintf("| %s | %s | %v | %d | %d to %d | %s | %s | %s |", c.fault, c.kind, c.durations, len(h),
		h[0].epoch, h[len(h)-1].epoch, inMilliseconds(gap), inMilliseconds(ledAfter(h, back)), inMilliseconds(handover))
	c.t.Log(row)
	figures.add(row)
}

// ledAfter returns the time from back until there was a leader: 0 if there was one at that moment, -1 if there was none later.
func ledAfter(h []term, back time.Time) time.Duration {
	after := time.Duration(-1)
	for _, t := range h {
		if d := max(0, t.from.Sub(back)); t.to.After(back) && (after < 0 || d < after) {
			after = d
		}
	}
	return after
}

// handoverWithin is the time in which another candidate must lead after a release. client-go's LeaderElector reads the lease only
// every RetryPeriod after an error or a change of leader.
func (c *contest) handoverWithin() time.Duration {
	if c.kind == byLeaderElector {
		return time.Second + time.Duration(2.2*float64(c.retry))
	}
	return time.Second
}

// firstContactWithin is the longest pause between two attempts while the servers are away, and the round trips of the next one.
// client-go's LeaderElector adds its jitter.
func (c *contest) firstContactWithin() time.Duration {
	const roundTrips = 500 * time.Millisecond // the OperationTimeout
	if c.kind == byLeaderElector {
		return time.Duration(2.2*float64(c.retry)) + roundTrips
	}
	return c.retry + roundTrips
}

// uniqueName returns a name for an election whose lease has the right place.
func uniqueName(t *testing.T, suits func(leaseKey string) bool) string {
	t.Helper()
	for range 1000 {
		name := redistest.Key(t)
		if c := (&contest{name: name}); suits(c.leaseKey()) && suits((&contest{name: name + "/0"}).leaseKey()) { // and that of a shard
			return name
		}
	}
	t.Fatal("no name suits")
	return ""
}

// The reasons for a loss, as in the election package.
const (
	unreachable = "unreachable" // the servers did not confirm a renewal in time
	gone        = "gone"        // they no longer have the lease
)

// wantLossTold fails the test unless a candidate has logged the loss of its lease, with the reason.
func (c *contest) wantLossTold(reason string) {
	c.t.Helper()
	told := func(cand *candidate, words ...string) bool {
		if reason == unreachable {
			return cand.log.has(append(words, "node 0: ")...) // what the server, or the network, said
		}
		return cand.log.has(append(words, "no longer there")...) || cand.log.has(append(words, gone)...)
	}
	for _, cand := range c.all() {
		switch {
		case c.kind == byElector && told(cand, "lease is lost", `"reason"="`+reason+`"`):
			return
		case c.kind == byLease && told(cand, "Lease lost"):
			return
		case c.kind == byLeaderElector && cand.log.has("Failed to renew lease") && told(cand):
			return
		}
	}
	c.t.Errorf("%v: no log says that the lease is lost because it is %s: %s", c, reason, c.logs())
}
