package shards

import (
	"maps"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/redlock"
)

// view is the group as one member knows it.
type view struct {
	members  []entry // The members are in the order of sortEntries.
	assigned []int   // Each shard should be led by the member with this index, or by nobody.
	leaders  []int   // Each shard is led by the member with this index, or by nobody.
	wanted   []bool  // A shard is wanted if another member waits for it, and that member is not late.
	self     string  // self is the ID of this member.
	at       time.Time
}

// newView assigns the shards to members.
func newView(shards int, members []entry, self string) view {
	v := view{
		members:  members,
		assigned: assign(shards, members),
		leaders:  slices.Repeat([]int{nobody}, shards),
		wanted:   make([]bool, shards),
		self:     self,
	}
	for i, m := range members {
		for _, shard := range m.Leads {
			if shard < shards {
				v.leaders[shard] = i
			}
		}
		for _, shard := range m.Wants {
			if shard < shards && m.id != self && !m.late {
				v.wanted[shard] = true
			}
		}
	}
	return v
}

// isAssigned reports whether this member should lead the shard.
func (v view) isAssigned(shard int) bool {
	return v.assigned != nil && v.assigned[shard] != nobody && v.members[v.assigned[shard]].id == v.self
}

// isLeading reports whether this member led the shard when it announced itself.
func (v view) isLeading(shard int) bool {
	return v.leaders != nil && v.leaders[shard] != nobody && v.members[v.leaders[shard]].id == v.self
}

// highestEpoch returns the highest epoch of the members that Redis lists, and whether they lead all shards. Those that are late or
// announce no epoch do not count.
func (v view) highestEpoch() (highest uint64, isComplete bool) {
	led := make([]bool, len(v.leaders))
	for _, m := range v.members {
		if m.gone || m.late || m.Epoch == 0 {
			continue
		}
		highest = max(highest, m.Epoch)
		for _, shard := range m.Leads {
			if shard < len(led) {
				led[shard] = true
			}
		}
	}
	return highest, !slices.Contains(led, false)
}

// isNew reports whether no member leads or wants a shard yet.
func (v view) isNew() bool {
	return !slices.ContainsFunc(v.members, func(e entry) bool { return len(e.Leads)+len(e.Wants)+len(e.Busy) > 0 })
}

// memberCache has the latest entries of all members. An entry stays until the TTL of its announcement ends, even if Redis has lost
// it.
type memberCache struct {
	members map[string]remembered // The key is the ID of the member.
	heard   time.Time             // The last update was at this time.
}

type remembered struct {
	entry
	until time.Time
	ttl   time.Duration // ttl is the longest TTL that Redis has listed for the member, up to this member's LeaseDuration.
}

// update adds the entries that Redis has returned. Members are late if their last announcement was longer ago than gap. If the last
// update was longer ago than gap, other members may not have reached Redis either. So their entries stay for another gap.
//
// If the clock of Redis is set back, the listed TTLs are too long until the next announcements. So longest caps the TTL that decides
// whether a member is late.
func (m *memberCache) update(members []redlock.Member, now time.Time, gap, longest time.Duration) {
	if now.Sub(m.heard) > gap {
		for id, r := range m.members {
			r.until = now.Add(gap)
			m.members[id] = r
		}
	}
	m.heard = now
	if m.members == nil {
		m.members = make(map[string]remembered)
	}
	for id, r := range m.members {
		r.gone = true
		m.members[id] = r
	}
	for _, listed := range members {
		if e, ok := decode(listed); ok {
			m.members[listed.ID] = remembered{e, now.Add(listed.TTL), max(min(listed.TTL, longest), m.members[listed.ID].ttl)}
		}
	}
	for id, r := range m.members {
		r.late = r.until.Sub(now) < r.ttl-gap
		m.members[id] = r
	}
	maps.DeleteFunc(m.members, func(_ string, r remembered) bool { return !r.until.After(now) })
}

// withShards returns the members that use this number of shards and do not wait.
func (m *memberCache) withShards(shards int) (members []entry) {
	for _, r := range m.members {
		if r.Shards == shards && !r.Waiting {
			members = append(members, r.entry)
		}
	}
	sortEntries(members)
	return members
}

// withOtherShards returns the members with another number of shards that still work.
func (m *memberCache) withOtherShards(shards int) (members []entry) {
	for _, r := range m.members {
		if r.Shards != shards && (len(r.Leads) > 0 || !r.Waiting && !r.Leaving) {
			members = append(members, r.entry)
		}
	}
	return members
}

// nextExpiry returns when the first entry expires if it is not announced again.
func (m *memberCache) nextExpiry() (next time.Time) {
	for _, r := range m.members {
		if next.IsZero() || r.until.Before(next) {
			next = r.until
		}
	}
	return next
}
