package shards

import (
	"cmp"
	"slices"

	"github.com/ndyakov/go-redlock/internal/shardgroup"
	"github.com/ndyakov/go-redlock/redlock"
)

// entry is what a member has announced, and what this member knows about that announcement.
type entry struct {
	shardgroup.Entry

	id   string // id is the ID of the member's redlock.Membership.
	late bool   // The member has not announced itself in time, and may have died. Nothing is handed over to it.
	gone bool   // Redis no longer lists the member.
}

// yieldsTo reports whether the member must stop because other works with another number of shards. That happens when one of them was not
// listed for a time. The member that leads shards goes on. If both lead shards, the one with the lower Config.Shards goes on.
func (e entry) yieldsTo(other entry) bool {
	return len(other.Leads) > 0 && (len(e.Leads) == 0 || other.Shards < e.Shards)
}

// decode returns the entry of a member. It returns false if the metadata is not an entry.
func decode(m redlock.Member) (e entry, ok bool) {
	e.id = m.ID
	e.Entry, ok = shardgroup.Decode(m.Metadata)
	return e, ok
}

// sortEntries sorts entries. All members must use the same order.
func sortEntries(entries []entry) {
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.Identity, b.Identity), cmp.Compare(a.id, b.id))
	})
}
