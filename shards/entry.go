package shards

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ndyakov/go-redlock/redlock"
)

// entry is what a member announces to the others, as JSON. HGETALL {namespace/name}:members shows all entries.
type entry struct {
	Identity string `json:"identity"`
	Shards   int    `json:"shards"`            // Shards is the member's Config.Shards.
	Leads    list   `json:"leads,omitempty"`   // The member holds the leases of these shards.
	Epoch    uint64 `json:"epoch,omitempty"`   // Epoch is the highest epoch of the shards in Leads.
	Wants    list   `json:"wants,omitempty"`   // These shards are assigned to the member, which does not lead them yet.
	Busy     list   `json:"busy,omitempty"`    // The member has lost these shards, and their Work has not returned in time.
	Failed   list   `json:"failed,omitempty"`  // Work, FenceFloor or the acquisition has failed lately for these shards.
	Leaving  bool   `json:"leaving,omitempty"` // The member hands over the shards that it leads.
	Waiting  bool   `json:"waiting,omitempty"` // The member waits until those with another number of shards have ended.

	id   string // id is the ID of the member's redlock.Membership.
	late bool   // The member has not announced itself in time, and may have died. Nothing is handed over to it.
	gone bool   // Redis no longer lists the member.
}

// yieldsTo reports whether the member must stop because other works with another number of shards. That happens when one of them was not
// listed for a time. The member that leads shards goes on. If both lead shards, the one with the lower Config.Shards goes on.
func (e entry) yieldsTo(other entry) bool {
	return len(other.Leads) > 0 && (len(e.Leads) == 0 || other.Shards < e.Shards)
}

func (e entry) encode() string {
	b, err := json.Marshal(e)
	if err != nil {
		panic(err) // The fields of an entry can always be encoded.
	}
	return string(b)
}

// decode returns the entry of a member. It returns false if the metadata is not an entry.
func decode(m redlock.Member) (e entry, ok bool) {
	err := json.Unmarshal([]byte(m.Metadata), &e)
	e.id = m.ID
	return e, err == nil
}

// sortEntries sorts entries. All members must use the same order.
func sortEntries(entries []entry) {
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.Identity, b.Identity), cmp.Compare(a.id, b.id))
	})
}

// list is a list of shards in ascending order. Its text has ranges: "0-3,7".
type list []int

// has reports whether l has a shard.
func (l list) has(shard int) bool {
	_, found := slices.BinarySearch(l, shard)
	return found
}

// MarshalText implements encoding.TextMarshaler.
func (l list) MarshalText() ([]byte, error) {
	var text []byte
	for i := 0; i < len(l); {
		last := i
		for last+1 < len(l) && l[last+1] == l[last]+1 {
			last++
		}
		if i > 0 {
			text = append(text, ',')
		}
		text = strconv.AppendInt(text, int64(l[i]), 10)
		if last > i {
			text = append(text, '-')
			text = strconv.AppendInt(text, int64(l[last]), 10)
		}
		i = last + 1
	}
	return text, nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *list) UnmarshalText(text []byte) error {
	*l = nil
	for part := range strings.SplitSeq(string(text), ",") {
		low, high, isRange := strings.Cut(part, "-")
		if !isRange {
			high = low
		}
		first, err := strconv.Atoi(low)
		if err != nil {
			return err
		}
		last, err := strconv.Atoi(high)
		if err != nil {
			return err
		}
		if first < 0 || last < first || last >= maxShards {
			return fmt.Errorf("%q is no range of shards", part)
		}
		for shard := first; shard <= last; shard++ {
			*l = append(*l, shard)
		}
	}
	return nil
}
