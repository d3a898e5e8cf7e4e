package shards

import (
	"cmp"
	"hash/fnv"
	"slices"
)

// nobody is used instead of the index of a member.
const nobody = -1

// assign returns which member should lead each shard, as an index of members, or nobody. All members compute the same result from the
// same entries.
//
// Members' shard counts differ by at most one. A shard stays with its owner unless this one has too many. All other shards go to
// members that have too few. Rendezvous hashing decides which shards move, and to which member.
//
// The result stays the same while shards move, so that members that read the entries at different moments agree.
func assign(shards int, members []entry) []int {
	a := newAssigner(shards, members)
	for _, m := range a.eligible {
		a.takeExcess(m)
	}
	for shard, m := range a.owners {
		if m == nobody {
			a.owners[shard] = a.place(shard)
		}
	}
	return a.owners
}

// assigner computes an assignment. It identifies a member by its index in members.
type assigner struct {
	members  []entry
	seeds    []uint64 // Each member has a seed for the rendezvous hash.
	eligible []int    // These members are not leaving.
	owners   []int    // Each shard is assigned to this member so far, or to nobody.
	leaders  []int    // Each shard is led by this eligible member now, or by nobody.
	owned    []int    // Each member has so many shards.
	limits   []int    // Each member should have so many shards.
}

func newAssigner(shards int, members []entry) *assigner {
	a := &assigner{
		members: members,
		seeds:   make([]uint64, len(members)),
		owners:  slices.Repeat([]int{nobody}, shards),
		leaders: slices.Repeat([]int{nobody}, shards),
		owned:   make([]int, len(members)),
		limits:  make([]int, len(members)),
	}
	for i, m := range members {
		a.seeds[i] = seedOf(m.Identity)
		if !m.Leaving {
			a.eligible = append(a.eligible, i)
		}
	}
	a.findOwners()
	a.setLimits()
	return a
}

// findOwners assigns every shard to the member that leads it, or else to the one that wants it.
func (a *assigner) findOwners() {
	for _, m := range a.eligible {
		for _, shard := range a.members[m].Leads {
			if a.knows(shard) {
				a.owners[shard], a.leaders[shard] = m, m
			}
		}
	}
	for _, m := range a.eligible {
		for _, shard := range a.members[m].Wants {
			if a.knows(shard) && a.leaders[shard] == nobody && a.prefers(shard, m, a.owners[shard]) {
				a.owners[shard] = m
			}
		}
	}
	for _, m := range a.owners {
		if m != nobody {
			a.owned[m]++
		}
	}
}

func (a *assigner) knows(shard int) bool { return 0 <= shard && shard < len(a.owners) }

// setLimits sets how many shards each member should have. If they cannot be equal, members that have more now keep one more, so that
// the fewest shards move.
func (a *assigner) setLimits() {
	if len(a.eligible) == 0 {
		return
	}
	share, rest := len(a.owners)/len(a.eligible), len(a.owners)%len(a.eligible)
	hasMore := func(m int) bool { return a.owned[m] > share }
	for _, first := range []bool{true, false} {
		for _, m := range a.eligible {
			if hasMore(m) != first {
				continue
			}
			a.limits[m] = share
			if rest > 0 {
				a.limits[m]++
				rest--
			}
		}
	}
}

// takeExcess takes the shards from a member that exceed its limit.
func (a *assigner) takeExcess(m int) {
	excess := a.owned[m] - a.limits[m]
	if excess <= 0 {
		return
	}
	var shards []int
	for shard, owner := range a.owners {
		if owner == m {
			shards = append(shards, shard)
		}
	}
	slices.SortFunc(shards, func(x, y int) int { return cmp.Compare(a.weight(x, m), a.weight(y, m)) })
	for _, shard := range shards[:excess] {
		a.owners[shard] = nobody
		a.owned[m]--
	}
}

// place returns the member that gets a shard without an owner: one that has too few. If none of them can lead the shard, it stays with
// its leader, or goes to any member that can. Members where its work has failed come last.
func (a *assigner) place(shard int) int {
	works := func(m int) bool { return !a.members[m].Failed.Has(shard) }
	m := a.preferred(shard, func(m int) bool { return a.owned[m] < a.limits[m] && works(m) })
	if m == nobody {
		m = a.leaders[shard]
	}
	if m == nobody {
		m = a.leastLoaded(shard, works)
	}
	if m == nobody {
		m = a.leastLoaded(shard, func(int) bool { return true })
	}
	if m != nobody {
		a.owned[m]++
	}
	return m
}

// leastLoaded returns the preferred member among those that can lead the shard and have the fewest shards.
func (a *assigner) leastLoaded(shard int, may func(m int) bool) int {
	fewest := len(a.owners) + 1
	for _, m := range a.eligible {
		if may(m) && !a.members[m].Busy.Has(shard) {
			fewest = min(fewest, a.owned[m])
		}
	}
	return a.preferred(shard, func(m int) bool { return a.owned[m] == fewest && may(m) })
}

// preferred returns the eligible member with the highest weight that can lead the shard.
func (a *assigner) preferred(shard int, may func(m int) bool) int {
	best := nobody
	for _, m := range a.eligible {
		if may(m) && !a.members[m].Busy.Has(shard) && a.prefers(shard, m, best) {
			best = m
		}
	}
	return best
}

// prefers reports whether a shard prefers m to other.
func (a *assigner) prefers(shard, m, other int) bool {
	return other == nobody || a.weight(shard, m) > a.weight(shard, other)
}

// weight is the rendezvous hash of a shard and a member.
func (a *assigner) weight(shard, m int) uint64 { return mix(a.seeds[m] + mix(uint64(shard))) }

func seedOf(identity string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(identity)) // A hash never fails to write.
	return h.Sum64()
}

// mix is the finalizer of SplitMix64: every bit of x changes half of the result.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
