package redlock

import (
	"cmp"
	"context"
	"regexp"
	"strconv"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Store writes a value at key if Redis still has the lease, for later holders to Load. The value outlives the lease, and expires
// after ttl. With a ttl of 0 the key keeps its expiry, if it has one. The Lock needs fencing tokens. On a Cluster, key needs the hash
// tag of the Lock's key.
//
// It returns nil if a majority of the nodes has the value; ErrNotHeld without a lease; ErrLockLost if the lease is lost, or turns out to be
// missing from Redis, which ends it; and ErrInconclusive if too few nodes responded, in which case it is safe to retry.
func (l *Lock) Store(ctx context.Context, key, value string, ttl time.Duration) error {
	switch t, s := l.current(); {
	case l.opts.counterKey == "" || key == l.key || key == l.opts.counterKey:
		return invalid("key", strconv.Quote(key), "Store needs a Lock with fencing tokens, and a key other than its own")
	case ttl != 0 && ttl < time.Millisecond:
		return invalid("ttl", ttl, "it must be 0, or at least 1ms")
	case s != held:
		return failed(opStore, key, s.cause())
	default:
		revision := t.lease.stores.Add(1)
		return t.ask(ctx, opStore, key, func(_ *peer, c *transport.Command) {
			c.CallScript(wire.Store, []wire.Arg{l.keyArg, key}, t.lease.tokenArg, t.fence, revision, value, ttl.Milliseconds())
			c.Retryable, c.Replicated, c.Urgent = true, true, true
		})
	}
}

// Load returns the latest value that Lock.Store has written at key, or "", and the longest TTL that a node has for it, or 0. If too few
// nodes respond, the error is ErrInconclusive.
func (m *Manager) Load(ctx context.Context, key string) (value string, ttl time.Duration, err error) {
	var latest *stored
	err = m.readMajority(ctx, key, func(r reading) error {
		s := parseStored(r)
		if latest == nil || s.isAfter(*latest) {
			latest, value = &s, s.value
		}
		ttl = max(ttl, s.ttl)
		return nil
	})
	return value, ttl, err
}

// readMajority passes the value of key on each node to take, until a majority has answered.
func (m *Manager) readMajority(ctx context.Context, key string, take func(reading) error) error {
	if err := m.checkReady(ctx); err != nil {
		return failed("read", key, err)
	}
	ph := m.broadcast(ctx, prepareRead(key))
	v := &ph.votes
	err := ph.collect(ctx, ph.timeout, func(a answer) bool {
		r, err := parseReading(a)
		if err == nil && r.ttl != 0 {
			err = take(r)
		}
		return v.Count(a.node, true, err) != quorum.Undecided
	})
	if err != nil {
		return failed("read", key, err)
	}
	if v.Close(ph.unanswered) != quorum.Granted {
		return v.error("read", key, ErrInconclusive)
	}
	return nil
}

// stored is a value of Lock.Store on one node. One that was written with a plain SET has no fence.
type stored struct {
	reading
	fence, revision uint64
}

var storedPrefix = regexp.MustCompile(`^(\d+)\.(\d+):`)

func parseStored(r reading) stored {
	s := stored{reading: r}
	if r.ttl == MaxTTL {
		s.ttl = 0
	}
	if m := storedPrefix.FindStringSubmatch(r.value); m != nil {
		s.value = r.value[len(m[0]):]
		s.fence, _ = strconv.ParseUint(m[1], 10, 64)
		s.revision, _ = strconv.ParseUint(m[2], 10, 64)
	}
	return s
}

func (s stored) isAfter(other stored) bool {
	if s.fence == 0 || other.fence == 0 {
		return s.ttl > other.ttl
	}
	return cmp.Or(cmp.Compare(s.fence, other.fence), cmp.Compare(s.revision, other.revision)) > 0
}
