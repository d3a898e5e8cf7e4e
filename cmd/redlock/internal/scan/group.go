package scan

import (
	"cmp"
	"context"
	"slices"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/shardgroup"
)

// Members is what the members of a group of shards have announced.
type Members struct {
	Shards  int      `json:"shards"`
	Members []Member `json:"members"`
}

// Member is the part of a shardgroup.Entry that the command shows. Its JSON names belong to the command's output.
type Member struct {
	Identity string `json:"identity"`
	Shards   int    `json:"shards"`
	Leads    string `json:"leads,omitempty"` // Leads lists shards, as in "0-3,7".
	Leaving  bool   `json:"leaving,omitempty"`
	Waiting  bool   `json:"waiting,omitempty"`
}

// ReadMembers returns the members of a group from the first node that has some, or nil. Members remove the entries of dead ones.
func ReadMembers(ctx context.Context, nodes []conn.Node, group Name) *Members {
	for _, n := range nodes {
		var all Members
		for _, value := range n.Client.HGetAll(ctx, shardgroup.Key(group.Namespace, group.Name)).Val() {
			e, ok := shardgroup.DecodeStored(value)
			if !ok || e.Shards < 1 {
				continue
			}
			m := Member{Identity: e.Identity, Shards: e.Shards, Leads: e.Leads.String(), Leaving: e.Leaving, Waiting: e.Waiting}
			if all.Members = append(all.Members, m); !m.Waiting {
				all.Shards = min(max(all.Shards, m.Shards), shardgroup.MaxShards)
			}
		}
		if all.Members != nil {
			slices.SortFunc(all.Members, func(a, b Member) int { return cmp.Compare(a.Identity, b.Identity) })
			return &all
		}
	}
	return nil
}
