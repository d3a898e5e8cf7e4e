// Package shardgroup defines what the members of a shard group store in Redis. Package shards writes it, and the command reads it too.
package shardgroup

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// MaxShards bounds the size of an Entry, so that it fits into an announcement.
const MaxShards = 10_000

// Key returns the key of the hash that has one field for each member of a group.
func Key(namespace, name string) string { return "{" + namespace + "/" + name + "}:members" }

// Entry is what a member announces to the others.
type Entry struct {
	Identity string `json:"identity"`
	Shards   int    `json:"shards"`            // Shards is the member's Config.Shards.
	Leads    List   `json:"leads,omitempty"`   // The member holds the leases of these shards.
	Epoch    uint64 `json:"epoch,omitempty"`   // Epoch is the highest epoch of the shards in Leads.
	Wants    List   `json:"wants,omitempty"`   // These shards are assigned to the member, which does not lead them yet.
	Busy     List   `json:"busy,omitempty"`    // The member has lost these shards, and their Work has not returned in time.
	Failed   List   `json:"failed,omitempty"`  // Work, FenceFloor or the acquisition has failed lately for these shards.
	Leaving  bool   `json:"leaving,omitempty"` // The member hands over the shards that it leads.
	Waiting  bool   `json:"waiting,omitempty"` // The member waits until those with another number of shards have ended.
}

// Encode returns e as the metadata of an announcement.
func (e Entry) Encode() string {
	b, err := json.Marshal(e)
	if err != nil {
		panic(err) // The fields of an Entry can always be encoded.
	}
	return string(b)
}

// Decode returns the Entry in the metadata of an announcement, or false if there is none.
func Decode(metadata string) (e Entry, ok bool) {
	err := json.Unmarshal([]byte(metadata), &e)
	return e, err == nil
}

// DecodeStored is Decode for a value that was read directly from the hash, where announce.lua stores number:expiry:metadata.
func DecodeStored(value string) (e Entry, ok bool) {
	parts := strings.SplitN(value, ":", 3)
	if len(parts) < 3 {
		return Entry{}, false
	}
	return Decode(parts[2])
}

// List is a list of shards in ascending order. Its text has ranges: "0-3,7".
type List []int

// Has reports whether l has a shard.
func (l List) Has(shard int) bool {
	_, found := slices.BinarySearch(l, shard)
	return found
}

// MarshalText implements encoding.TextMarshaler.
func (l List) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

func (l List) String() string {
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
	return string(text)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *List) UnmarshalText(text []byte) error {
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
		if first < 0 || last < first || last >= MaxShards || len(*l)+last-first >= MaxShards {
			return fmt.Errorf("%q is not a valid shard range", part)
		}
		for shard := first; shard <= last; shard++ {
			*l = append(*l, shard)
		}
	}
	slices.Sort(*l) // Has needs the order, whoever has written the text.
	*l = slices.Compact(*l)
	return nil
}
