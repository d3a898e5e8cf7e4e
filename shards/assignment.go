package shards

import "time"

// Assignment is one member's view of how the shards are distributed. Information about other members is up to one RetryPeriod old, or
// older if Redis is unreachable.
type Assignment struct {
	// Members lists the identities of all running or leading members, in ascending order.
	Members []string

	// Leaders holds the identity of each shard's leader, or "" if unknown. A member that has not reached Redis for a LeaseDuration reports
	// no other leaders.
	Leaders []string

	// Assigned holds the identity of the member that should lead each shard, or "" if there is none.
	Assigned []string

	// Owned lists the shards that this member currently leads, in ascending order.
	Owned []int
}

// Assignment returns the current Assignment. It lists members only during Run.
func (m *Member) Assignment() Assignment {
	m.mu.Lock()
	v := m.view
	m.mu.Unlock()
	if time.Since(v.at) > m.cfg.LeaseDuration { // The leases of the known leaders have expired, unless they were renewed since.
		v.leaders = nil
	}
	a := Assignment{Leaders: make([]string, m.cfg.Shards), Assigned: make([]string, m.cfg.Shards)}
	for _, e := range v.members {
		if !e.Leaving || len(e.Leads) > 0 {
			a.Members = append(a.Members, e.Identity)
		}
	}
	for shard, c := range m.candidates {
		a.Assigned[shard] = v.identity(v.assigned, shard)
		switch {
		case c.isLeading():
			a.Leaders[shard] = m.cfg.Identity
			a.Owned = append(a.Owned, shard)
		case !v.isLeading(shard): // If the view names this member, it has lost or released the shard since.
			a.Leaders[shard] = v.identity(v.leaders, shard)
		}
	}
	return a
}

// identity returns the identity of the member that a list has for a shard.
func (v view) identity(list []int, shard int) string {
	if list == nil || list[shard] == nobody {
		return ""
	}
	return v.members[list[shard]].Identity
}

// setView publishes the view for Assignment and the metrics.
func (m *Member) setView(v view) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.view = v
}
