//go:build servers

package servers

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/testkit/leftover"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/terms"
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

// route is a Redis as users of package connect see it: it returns the address for the candidate with that name.
type route func(candidate string) string

// contest is an election between two candidates of one kind.
type contest struct {
	t          *testing.T
	fault      string // what fails in this test, as the table calls it
	kind       kind
	name       string
	deployment deployment
	route      route // replaces deployment
	durations
	config      redlock.Config
	sentinelURL string // for byCommand: a client does not tell it
	resource    resource
	judge       judge
	mayOverlap  time.Duration // how long two may lead at a time: where the servers forget
	mayRegress  bool          // whether an epoch may be lower than an earlier one: where nobody who knows better is present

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
	c.judge.start(t, c.all, c.verify)
	c.join("first")
	c.awaitTerm(1, time.Now(), backWithin+dur.lease)
	c.join("second")
	return c
}

// join adds a candidate.
func (c *contest) join(name string) *candidate {
	c.t.Helper()
	cand := &candidate{name: name, contest: c, log: new(logLines)}
	config := c.config
	config.Logger = cand.log.logger()
	asProcess(c.t, fmt.Sprintf("%v: %s", c, name), func(process *leftover.Tenant) {
		if c.route != nil {
			cand.address = c.route(name)
			cand.manager = openIn(c.t, process, cand.address, config)
		} else {
			cand.nodes = c.deployment(c.t)
			for _, node := range cand.nodes {
				process.Watch(node.(redis.UniversalClient))
			}
			cand.manager = manage(c.t, cand.nodes, config)
		}
		c.add(cand)
		cand.start(c.t)
	})
	c.t.Cleanup(cand.checkCommand)
	return cand
}

// asProcess calls start for a process with one election. Before the test stops that process, it checks what the faults have left in it.
func asProcess(t *testing.T, name string, start func(*leftover.Tenant)) {
	process := leftover.NewTenant()
	process.Run(func() { start(process) })
	t.Cleanup(func() {
		bounds := leftover.OneElection
		if hasOwnClients := !process.KeepsSockets; hasOwnClients && bounds.Excess(process.Usage()) != nil {
			// Such a client keeps its idle connections, and leaves the socket of a failed login to the garbage collector.
			bounds.Connections = leftover.ManyLeases.Connections
			runtime.GC()
		}
		leftover.Check(t, name, time.Now(), bounds, process.Usage)
	})
}

// open returns the Manager of a new process that uses package connect.
func open(t *testing.T, address string, config redlock.Config) (m *redlock.Manager) {
	t.Helper()
	asProcess(t, "a Manager", func(process *leftover.Tenant) { m = openIn(t, process, address, config) })
	return m
}

func openIn(t *testing.T, process *leftover.Tenant, address string, config redlock.Config) *redlock.Manager {
	t.Helper()
	conn, err := connect.Open(connect.Config{Addresses: []string{address}, Manager: config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	process.KeepsSockets = true
	for _, node := range conn.Nodes {
		process.Watch(node.Client)
	}
	return conn.Manager
}

func manage(t *testing.T, nodes []redlock.Node, config redlock.Config) *redlock.Manager {
	t.Helper()
	m, err := redlock.NewWithConfig(config, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// add shows a candidate to the judge.
func (c *contest) add(cand *candidate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.candidates = append(c.candidates, cand)
}

func (c *contest) all() []*candidate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]*candidate(nil), c.candidates...)
}

func (c *contest) keys() (lease, counter string) {
	tag := fmt.Sprintf("{%s/%s}", namespace, c.name)
	if c.kind == byShard {
		tag = fmt.Sprintf("{%s/%s/0}", namespace, c.name)
	}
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
	if !c.judge.await(begin, within, func() bool { return len(c.judge.history()) >= n }) {
		c.t.Errorf("%v: term %d has not begun within %v of %v; %s", c, n, within, begin.Format("05.000"), c.logs())
		return term{}, false
	}
	return c.judge.history()[n-1], true
}

// awaitLeader waits for a leader, and fails the test if there is none in time after the servers are back.
func (c *contest) awaitLeader(back time.Time, within time.Duration) {
	c.t.Helper()
	if !c.judge.await(back, within, func() bool { return c.leader() != nil }) {
		c.t.Errorf("%v: nobody leads %v after the servers are back; %s", c, within, c.logs())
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
	return next.From.Sub(begin)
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
	if err := terms.CheckEpochs(c.judge.history()); err != nil && !c.mayRegress {
		c.t.Errorf("%v: %v", c, err)
	}
}

// logs returns the terms so far, and the logs of the candidates.
func (c *contest) logs() string {
	var b strings.Builder
	for _, t := range c.judge.history() {
		fmt.Fprintf(&b, "\n  %s led under epoch %d from %s to %s", t.Who, t.Epoch, t.From.Format("05.000"), t.To.Format("05.000"))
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
	c.concludeWithin(failed, back, c.handoverWithin())
}

// concludeWithin is conclude with another limit for the handover.
func (c *contest) concludeWithin(failed, back time.Time, within time.Duration) {
	c.t.Helper()
	if len(c.judge.history()) > 0 {
		row := c.row(failed, back)
		c.record(row, c.handOver(within))
	}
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
