package members

import (
	"errors"
	"testing"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

func TestMemberIsThereIfAMajorityListsIt(t *testing.T) {
	const none, fails = 0, -1
	for _, c := range []struct {
		nodes  []int // the number of the announcement that each lists
		enough int   // answers until the result is known
		want   uint64
	}{
		{[]int{1}, 1, 1},
		{[]int{none}, 1, none},
		{[]int{1, 1, 1}, 2, 1},
		{[]int{none, none, 1}, 2, none},
		{[]int{1, none, 1}, 3, 1},
		{[]int{1, none, none}, 3, none},
		{[]int{8, 9, 8}, 2, 9},
		{[]int{9, 8, 8}, 2, 9},
		{[]int{1, fails, none}, 3, none},
		{[]int{fails, fails, 1}, 2, none},
	} {
		var votes quorum.Votes
		votes.Init(len(c.nodes))
		tally, answers := NewTally(&votes), 0
		for enough := false; !enough; answers++ {
			switch number := c.nodes[answers]; number {
			case none:
				enough = tally.Count(answers, nil, nil)
			case fails:
				enough = tally.Count(answers, nil, errors.New("broken"))
			default:
				enough = tally.Count(answers, []Listing{{ID: "x", Number: uint64(number)}}, nil)
			}
		}
		var got uint64
		for _, m := range tally.Members() {
			got = m.Number
		}
		if got != c.want || answers != c.enough {
			t.Errorf("%v: announcement %d after %d answers, want %d after %d", c.nodes, got, answers, c.want, c.enough)
		}
	}
}
