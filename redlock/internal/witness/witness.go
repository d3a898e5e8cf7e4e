// Package witness remembers what one contender has seen of a lease, and decides what it tells the scripts of the lock delay. It
// does no I/O and reads no clock.
package witness

import (
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// Config is what the contender's Manager says about its Redis.
type Config struct {
	Nodes         int
	Volatile      bool // A node may have forgotten everything.
	NeedsReplicas bool // A write counts only if replicas confirm it.
}

// Memory is what a contender has seen. It is safe for concurrent use.
type Memory struct {
	cfg Config

	mu      sync.Mutex
	known   uint64        // known is the highest token that RecordToken got.
	heard   uint64        // heard is the highest bound that RecordLease got.
	lastTTL time.Duration // lastTTL is the TTL of the last term.
	nodes   []node
}

// node is what the contender has seen on one node.
type node struct {
	counter         uint64
	replID          string // replID identifies the server that last reported this counter.
	expect          wire.Expectation
	confirmedReplID string

	recordForbidden, historyForbidden time.Time // The node last refused these keys to the user at these times.
}

func New(cfg Config) *Memory { return &Memory{cfg: cfg, nodes: make([]node, cfg.Nodes)} }

// RecordToken records a fencing token that a lease has had, and returns the highest one.
func (m *Memory) RecordToken(token uint64) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = max(m.known, token)
	return m.known
}

// Highest returns the highest fencing token or counter that the contender has seen.
func (m *Memory) Highest() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	highest := m.known
	for _, n := range m.nodes {
		highest = max(highest, n.counter)
	}
	return highest
}

// RecordLease records a lease that the contender has only heard of. Its token may be lower than atMost, so atMost counts only after a
// loss.
func (m *Memory) RecordLease(atMost uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard = max(m.heard, atMost)
	for i := range m.nodes {
		m.nodes[i].expect = wire.ExpectSeen
	}
}

// RecordReport records the answer of node i. A lower counter changes nothing: the answer may be late.
func (m *Memory) RecordReport(i int, r wire.Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &m.nodes[i]
	if r.Counter >= n.counter {
		n.counter, n.replID = r.Counter, r.ReplID
	}
	if r.TTL > 0 {
		n.expect, m.lastTTL = wire.ExpectSeen, r.TTL
	}
}

// RecordConfirmed records that the replicas of node i have confirmed a write of the server with this replication ID.
func (m *Memory) RecordConfirmed(i int, replID string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nodes[i].confirmedReplID = replID
}

// Evidence returns what a contender whose leases have this TTL tells node i.
func (m *Memory) Evidence(i int, ttl time.Duration) wire.Evidence {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &m.nodes[i]
	e := wire.Evidence{
		TTL: max(ttl, m.lastTTL), Seen: n.counter, SeenReplID: n.replID, Known: max(m.known, m.heard),
		Expect: n.expect, ConfirmedReplID: n.confirmedReplID,
	}
	if m.cfg.Volatile {
		e.Expect = wire.ExpectAlways
	}
	if !m.cfg.NeedsReplicas {
		e.ConfirmedReplID = wire.AnyReplID
	}
	return e
}

// Keys is how many keys a script gets. Their order is lease, counter, record, timer, history.
type Keys int

const (
	WithoutRecord Keys = 2
	WithRecord    Keys = 4
	WithHistory   Keys = 5
)

// rightsInterval is how long a contender does without a key that it was refused. Each refusal is an entry in the ACL log.
const rightsInterval = 10 * time.Minute

// Allowed returns the keys that the user may have the rights for on node i.
func (m *Memory) Allowed(i int, now time.Time) Keys {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch n := &m.nodes[i]; {
	case now.Sub(n.recordForbidden) <= rightsInterval:
		return WithoutRecord
	case now.Sub(n.historyForbidden) <= rightsInterval:
		return WithRecord
	default:
		return WithHistory
	}
}

// RecordForbidden records that node i has refused a script with these keys. It reports whether there are fewer to try.
func (m *Memory) RecordForbidden(i int, refused Keys, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch refused {
	case WithHistory:
		m.nodes[i].historyForbidden = now
	case WithRecord:
		m.nodes[i].recordForbidden = now
	}
	return refused > WithoutRecord
}
