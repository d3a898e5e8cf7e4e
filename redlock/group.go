package redlock

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/members"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// Member is one entry of a group.
type Member struct {
	// ID identifies the Membership. It is random.
	ID string

	// Metadata comes from the member's latest Announce.
	Metadata string

	// TTL is the time until the member is removed if it does not call Announce again.
	TTL time.Duration
}

// Membership is a handle for one member of a group. A group is a list of running processes. Each member calls Announce again
// before its TTL ends, which also returns all members. So n members cost n commands per interval.
//
// It is safe for concurrent use.
type Membership struct {
	m      *Manager
	group  string
	id     string
	number atomic.Uint64 // Announcements are numbered, and this is the latest number.
}

// NewMembership returns a handle for a new member of the group at key. It does no I/O. Announce reports an invalid key.
func (m *Manager) NewMembership(key string) *Membership {
	return &Membership{m: m, group: key, id: wire.NewToken()}
}

// ID returns the Member.ID of this member.
func (s *Membership) ID() string { return s.id }

// Announce adds the member to the group for ttl, or updates its metadata and TTL. It returns all members, including this one, sorted by ID.
// If alert is true, it wakes every Watch on the group's key. A member cannot leave before its TTL ends, but it can announce its departure
// in its metadata.
//
// With a Redlock Manager the members are those that a majority of the nodes has. If too few nodes respond, Announce returns a *QuorumError
// that matches ErrInconclusive. The member may still have been added. A node where a script may not call TIME fails with NOTIME.
func (s *Membership) Announce(ctx context.Context, metadata string, ttl time.Duration, alert bool) ([]Member, error) {
	if len(metadata) > MaxMetadata {
		return nil, invalid("metadata", fmt.Sprintf("%d bytes", len(metadata)), fmt.Sprintf(
			"at most %d bytes are stored with a member", MaxMetadata))
	}
	if ttl < time.Millisecond || ttl > MaxExpiry {
		return nil, invalid("ttl", ttl, fmt.Sprintf("a member is listed for at least 1ms and at most %v", MaxExpiry))
	}
	if s.group == "" {
		return nil, invalid("key", `""`, "a group needs a name")
	}
	if err := s.m.checkReady(ctx); err != nil {
		return nil, failed("announce", s.group, err)
	}
	channel := ""
	if alert {
		channel = wire.ReleaseChannel(s.group)
	}
	keys, number, ms := []any{s.group}, s.number.Add(1), wire.Milliseconds(ttl)
	ph := s.m.broadcast(ctx, func(_ *peer, c *transport.Command) {
		c.CallScript(wire.Announce, keys, s.id, number, ms, metadata, channel)
		c.Retryable = true
	})
	v := &ph.votes
	tally := members.NewTally(&v.Votes)
	err := ph.collect(ctx, ph.timeout, func(a answer) bool {
		listed, err := parseMembers(a)
		return tally.Count(a.node, listed, err)
	})
	if err != nil {
		return nil, failed("announce", s.group, err)
	}
	if v.Close(ph.unanswered) != quorum.Granted {
		return nil, v.error("announce", s.group, ErrInconclusive)
	}
	var all []Member
	for _, l := range tally.Members() {
		all = append(all, Member{ID: l.ID, Metadata: l.Metadata, TTL: l.TTL})
	}
	return all, nil
}

func parseMembers(a answer) ([]members.Listing, error) {
	if a.err != nil {
		return nil, a.err
	}
	values, ok := a.value.([]any)
	if !ok || len(values)%4 != 0 {
		return nil, errUnexpectedReply
	}
	var all []members.Listing
	for v := range slices.Chunk(values, 4) {
		id, _ := v[0].(string)
		text, _ := v[1].(string)
		ms, _ := v[2].(int64)
		metadata, _ := v[3].(string)
		number, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, errUnexpectedReply
		}
		all = append(all, members.Listing{ID: id, Number: number, Metadata: metadata, TTL: wire.TTL(ms)})
	}
	return all, nil
}
