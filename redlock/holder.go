package redlock

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Holder describes the holder of a lease, according to a majority of the nodes.
type Holder struct {
	// Metadata comes from WithMetadata or the holder's last SetMetadata.
	Metadata string

	// FencingToken is the token of the acquisition. It is 0 without fencing.
	FencingToken uint64

	// TTL is the remaining time of the lease if it is not renewed. It is MaxTTL for a key that does not expire, which this
	// package never creates.
	TTL time.Duration

	// Nodes is how many nodes were observed to have the lease: at least a majority.
	Nodes int
}

// MaxTTL is the Holder.TTL of a key that does not expire, or not within 292 years.
const MaxTTL = wire.Forever

// Holder returns who holds the lease at key. It reports held only if a majority of the nodes has the same acquisition. If too few nodes
// respond, it returns a *QuorumError that matches ErrInconclusive.
func (m *Manager) Holder(ctx context.Context, key string) (h Holder, held bool, err error) {
	s, err := m.read(ctx, key, nil, prepareRead(key))
	if err != nil {
		return Holder{}, false, err
	}
	h, held = s.holder()
	return h, held, nil
}

// read reads the lease at key from every node, until a majority has the same acquisition, or no majority can. x may be nil.
func (m *Manager) read(ctx context.Context, key string, x *exchange, prepare func(*peer, *transport.Command)) (s *readingTally, err error) {
	if key == "" {
		return nil, invalid("key", `""`, "a lease needs a name")
	}
	err = m.repeatTies(ctx, m.timeout(), func() (err error) {
		s, err = m.readOnce(ctx, key, x, prepare)
		return err
	})
	return s, err
}

func (m *Manager) readOnce(ctx context.Context, key string, x *exchange, prepare func(*peer, *transport.Command)) (*readingTally, error) {
	if err := m.checkReady(ctx); err != nil {
		return nil, failed("read", key, err)
	}
	s := &readingTally{votes: newVotes(len(m.peers)), readings: make(map[string][]reading)}
	ph := m.broadcast(ctx, prepare)
	err := ph.collect(ctx, ph.timeout, func(a answer) bool {
		report, _ := wire.ParseReport(a.value)
		if a.value = report.Result; report.Unconfirmed { // The caller must read again soon, to begin the lock delay.
			a.err = ph.commands[a.node].Unconfirmed()
		}
		if a.err == nil {
			a.err = x.checkPlace(report)
		}
		r, err := parseReading(a)
		return s.count(a.node, r, err) != quorum.Undecided || ph.awaitsOnlySilentNodes(s.votes)
	})
	if err != nil {
		return nil, failed("read", key, err)
	}
	if s.close(ph.unanswered) == quorum.Unknown {
		return nil, s.error("read", key, ErrInconclusive)
	}
	return s, nil
}

// reading is the value and the TTL of a lease on one node.
type reading struct {
	value string
	ttl   time.Duration
}

func prepareRead(key string) func(*peer, *transport.Command) {
	keys := []any{key}
	return func(_ *peer, c *transport.Command) {
		c.CallScript(wire.Read, keys)
		c.Retryable = true
	}
}

func parseReading(a answer) (reading, error) {
	if a.err != nil {
		return reading{}, a.err
	}
	pair, ok := a.value.([]any)
	if !ok || len(pair) != 2 {
		return reading{}, errUnexpectedReply
	}
	value, _ := pair[0].(string)
	ms, _ := pair[1].(int64)
	return reading{value, wire.TTL(ms)}, nil
}

// TTL returns how long a majority of the nodes will have the key if it is not renewed, or 0 if no majority has it. It costs one PTTL on
// each node, which is cheaper than Holder. If too few nodes respond, it returns a *QuorumError that matches ErrInconclusive.
func (m *Manager) TTL(ctx context.Context, key string) (time.Duration, error) {
	if key == "" {
		return 0, invalid("key", `""`, "a lease needs a name")
	}
	if err := m.checkReady(ctx); err != nil {
		return 0, failed("read", key, err)
	}
	left := make([]time.Duration, 0, len(m.peers))
	ph := m.broadcast(ctx, prepareTTL(key))
	v := &ph.votes
	err := ph.collect(ctx, ph.timeout, func(a answer) bool {
		ttl, err := parseTTL(a)
		if err == nil && ttl > 0 {
			left = append(left, ttl)
		}
		return v.Count(a.node, ttl > 0, err) != quorum.Undecided
	})
	if err != nil {
		return 0, failed("read", key, err)
	}
	if v.Close(ph.unanswered) == quorum.Unknown {
		return 0, v.error("read", key, ErrInconclusive)
	}
	return quorum.Reached(left, len(m.peers)), nil
}

// prepareTTL returns a function that prepares the cheapest command for the TTL. For a Cluster that is a script: its client may
// be set to send reads to replicas, but does not know that the script is one.
func prepareTTL(key string) func(*peer, *transport.Command) {
	keys := []any{key}
	return func(p *peer, c *transport.Command) {
		if !p.IsCluster() && p.CanProcess() {
			c.Plain("PTTL", key)
		} else {
			c.CallScript(wire.ReadTTL, keys)
		}
		c.Retryable = true
	}
}

func parseTTL(a answer) (time.Duration, error) {
	if a.err != nil {
		return 0, a.err
	}
	ms, ok := a.value.(int64)
	if !ok {
		return 0, errUnexpectedReply
	}
	return wire.TTL(ms), nil
}

// LastToken returns the highest fencing token from the counter at counterKey, or 0 if there has been none. With a Redlock Manager this may
// be the token of a failed acquisition.
func (m *Manager) LastToken(ctx context.Context, counterKey string) (uint64, error) {
	if counterKey == "" {
		return 0, invalid("counterKey", `""`, "the counter needs a key")
	}
	var last uint64
	err := m.readMajority(ctx, counterKey, func(r reading) error {
		n, err := strconv.ParseUint(r.value, 10, 64)
		if err != nil {
			return errNoCounter // The error omits the value, which may be that of a lease and contain its token.
		}
		last = max(last, n)
		return nil
	})
	if err != nil {
		return 0, err
	}
	return last, nil
}

var errNoCounter = errors.New("the value of the counter is not a whole number: is it the key of a lease?")

// readingTally combines the readings of all nodes.
type readingTally struct {
	*votes
	readings     map[string][]reading // The readings are grouped by the token of the lease.
	leadingToken string               // Most nodes have this token.
}

// count adds the reading of a node. The verdict is granted if a majority has the same token, and refused if no token can
// reach a majority any more.
func (s *readingTally) count(node int, r reading, err error) quorum.Verdict {
	if err != nil || r.ttl == 0 { // The node has failed, or has no lease.
		s.votes.Count(node, false, err)
		return s.verdict()
	}
	s.Nodes[node].Answered = true
	token := wire.Decode(r.value).Token
	s.readings[token] = append(s.readings[token], r)
	if len(s.readings[token]) > len(s.readings[s.leadingToken]) {
		s.leadingToken = token
	}
	return s.verdict()
}

// close counts nodes that have not answered as failed with why, if the answers so far decide nothing.
func (s *readingTally) close(why func(node int) error) quorum.Verdict {
	if s.verdict() == quorum.Undecided {
		s.FailUnanswered(why)
	}
	return s.verdict()
}

func (s *readingTally) verdict() quorum.Verdict {
	t := s.Tally
	t.Granted = len(s.readings[s.leadingToken])
	for token, rs := range s.readings {
		if token != s.leadingToken {
			t.Refused += len(rs)
		}
	}
	s.Granted = t.Granted
	return t.Verdict()
}

// isAgreed reports whether a majority has stored this fencing token. Otherwise it may be a proposal that a higher one replaces.
func (s *readingTally) isAgreed(fence uint64) bool {
	stored := 0
	for _, r := range s.readings[s.leadingToken] {
		if wire.Decode(r.value).Fence == fence {
			stored++
		}
	}
	return stored >= quorum.Of(s.Size)
}

// holder returns the holder whose token a majority has. If the nodes differ in fencing token or metadata, the latest values count:
// when a majority has stored them, every majority has a node with them. Nodes without a fencing token do not count.
func (s *readingTally) holder() (h Holder, held bool) {
	if s.verdict() != quorum.Granted {
		return Holder{}, false
	}
	newest := uint64(0)
	rs := s.readings[s.leadingToken]
	ttls := make([]time.Duration, len(rs))
	for i, r := range rs {
		ttls[i] = r.ttl
		v := wire.Decode(r.value)
		if v.Form != wire.Pending && (!held || v.Revision > newest || v.Fence > h.FencingToken) {
			h.FencingToken, h.Metadata = v.Fence, v.Metadata
			held, newest = true, v.Revision
		}
	}
	h.TTL, h.Nodes = quorum.Reached(ttls, s.Size), len(rs)
	if !held {
		return Holder{}, false
	}
	return h, true
}
