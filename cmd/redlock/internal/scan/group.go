package scan

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
)

// Members is what the members of a group of shards have announced.
type Members struct {
	Shards  int      `json:"shards"`
	Members []Member `json:"members"`
}

// Member has some fields of the entry that package shards stores for a member.
type Member struct {
	Identity string `json:"identity"`
	Shards   int    `json:"shards"`
	Leads    string `json:"leads,omitempty"` // Leads lists shards, as in "0-3,7".
	Leaving  bool   `json:"leaving,omitempty"`
	Waiting  bool   `json:"waiting,omitempty"`
}

const maxShards = 10_000

// ReadMembers returns the members of a group from the first node that has some, or nil. Members remove the entries of dead ones.
func ReadMembers(ctx context.Context, nodes []conn.Node, group Name) *Members {
	for _, n := range nodes {
		var all Members
		for _, value := range n.Client.HGetAll(ctx, "{"+group.Namespace+"/"+group.Name+"}:members").Val() {
			var m Member
			if f := strings.SplitN(value, ":", 3); len(f) < 3 || json.Unmarshal([]byte(f[2]), &m) != nil || m.Shards < 1 {
				continue
			}
			if all.Members = append(all.Members, m); !m.Waiting {
				all.Shards = min(max(all.Shards, m.Shards), maxShards)
			}
		}
		if all.Members != nil {
			slices.SortFunc(all.Members, func(a, b Member) int { return cmp.Compare(a.Identity, b.Identity) })
			return &all
		}
	}
	return nil
}
