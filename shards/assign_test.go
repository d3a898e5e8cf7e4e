package shards

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ndyakov/go-redlock/internal/shardgroup"
)

type list = shardgroup.List

func entries(announced []shardgroup.Entry) (all []entry) {
	for _, e := range announced {
		all = append(all, entry{Entry: e})
	}
	return all
}

// members returns entries with identities a, b, c ..., of which each leads the given shards.
func members(leads ...list) []entry {
	all := make([]entry, len(leads))
	for i, l := range leads {
		all[i].Entry = shardgroup.Entry{Identity: string(rune('a' + i)), Leads: l}
	}
	return all
}

// holdings returns what each of n members has by an assignment.
func holdings(assigned []int, n int) []list {
	all := make([]list, n)
	for shard, m := range assigned {
		if m != nobody {
			all[m] = append(all[m], shard)
		}
	}
	return all
}

// fewestMoves is the arithmetic: how many shards must leave members that have these numbers of them, if in the end all
// members have equally many, give or take one.
func fewestMoves(shards int, owned []int) (moves int) {
	share, rest := shards/len(owned), shards%len(owned)
	for _, n := range owned {
		if n > share {
			moves += n - share
			if rest > 0 {
				moves--
				rest--
			}
		}
	}
	return moves
}

// drawMembers draws members of which nobody, or everybody, or some lead shards, in any distribution.
func drawMembers(r *rand.Rand, shards, n int) []entry {
	all := members(make([]list, n)...)
	free := r.IntN(3)
	for shard := range shards {
		if free == 0 || free == 1 && r.IntN(3) == 0 {
			continue
		}
		m := r.IntN(1 + r.IntN(n)) // the first ones have more
		all[m].Leads = append(all[m].Leads, shard)
	}
	return all
}

func TestAssignmentIsEvenWithTheFewestMoves(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		shards, n := 1+r.IntN(70), 1+r.IntN(9)
		all := drawMembers(r, shards, n)
		owned := make([]int, n)
		leader := slices.Repeat([]int{nobody}, shards)
		for i, m := range all {
			owned[i] = len(m.Leads)
			for _, shard := range m.Leads {
				leader[shard] = i
			}
		}
		assigned := assign(shards, all)
		moves := 0
		for shard, m := range assigned {
			if m == nobody {
				t.Fatalf("nobody gets shard %d of %+v", shard, all)
			}
			if leader[shard] != nobody && leader[shard] != m {
				moves++
			}
		}
		if want := fewestMoves(shards, owned); moves != want {
			t.Fatalf("%d of %d shards move, want %d: from %+v to %v", moves, shards, want, all, holdings(assigned, n))
		}
		for _, l := range holdings(assigned, n) {
			if len(l) < shards/n || len(l) > (shards+n-1)/n {
				t.Fatalf("%d shards on %d members are spread unevenly: %v", shards, n, holdings(assigned, n))
			}
		}
	}
}

// Members look at different moments, and at entries of different ages. Whatever they see of a move that is under way,
// they expect the same end of it.
func TestAssignmentIsTheSameAllThroughAMove(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		shards, n := 1+r.IntN(70), 1+r.IntN(9)
		before := drawMembers(r, shards, n)
		want := assign(shards, before)
		target := holdings(want, n)
		for range 10 {
			seen := slices.Clone(before)
			for i := range seen {
				seen[i].Leads = nil
				for _, shard := range before[i].Leads { // some that it gives away are gone
					if want[shard] == i || r.IntN(2) == 0 {
						seen[i].Leads = append(seen[i].Leads, shard)
					}
				}
				for _, shard := range target[i] { // some that it gets are there, or waited for
					switch {
					case slices.Contains(before[i].Leads, shard):
					case r.IntN(3) == 0:
						seen[i].Leads = append(seen[i].Leads, shard)
					case r.IntN(2) == 0:
						seen[i].Wants = append(seen[i].Wants, shard)
					}
				}
			}
			if got := assign(shards, seen); !slices.Equal(got, want) {
				t.Fatalf("%d shards:\nfrom %+v\nto   %v,\nbut seen as %+v\nto   %v", shards, before, target, seen, holdings(got, n))
			}
		}
	}
}

func TestAssignment(t *testing.T) {
	for _, test := range []struct {
		name    string
		members []entry
		shards  int
		want    []list
	}{
		{"of nobody", nil, 2, nil},
		{"leaves a member that has too few alone", members(list{0}, list{1, 2}), 3, []list{{0}, {1, 2}}},
		{"gives nothing to a member that leaves", entries([]shardgroup.Entry{{Identity: "a", Leads: list{0, 1}, Leaving: true}, {Identity: "b"}}), 2, []list{nil, {0, 1}}},
		{"returns what was lost to the member that wants it", entries([]shardgroup.Entry{{Identity: "a", Wants: list{0, 2}}, {Identity: "b", Wants: list{1, 3}}}), 4, []list{{0, 2}, {1, 3}}},
		{"gives a shard to nobody who is busy with it", entries([]shardgroup.Entry{{Identity: "a", Busy: list{0}}, {Identity: "b", Leads: list{1}}}), 2, []list{nil, {0, 1}}},
		{"leaves a shard where it is if the others are busy with it", entries([]shardgroup.Entry{{Identity: "a", Busy: list{0, 1}}, {Identity: "b", Leads: list{0, 1}}}), 2, []list{nil, {0, 1}}},
		{"ignores shards that do not exist", members(list{0, 7}, list{1}), 2, []list{{0}, {1}}},
	} {
		got := holdings(assign(test.shards, test.members), len(test.members))
		if fmt.Sprint(got) != fmt.Sprint(test.want) {
			t.Errorf("an assignment %s: got %v, want %v", test.name, got, test.want)
		}
	}
}

// Members of different versions must agree.
func TestAssignmentIsTheSameInEveryVersion(t *testing.T) {
	all := members(nil, nil, nil)
	if got, want := fmt.Sprint(assign(16, all)), "[0 2 0 1 1 0 0 1 2 0 0 1 1 2 2 2]"; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
