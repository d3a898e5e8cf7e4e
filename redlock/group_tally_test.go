package redlock

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

func TestMemberIsThereIfAMajorityListsIt(t *testing.T) {
	on := func(number uint64) listing { return listing{Member: Member{ID: "x"}, number: number} }
	none := listing{}
	for _, test := range []struct {
		nodes  []listing
		enough int // answers until the result is known
		want   bool
	}{
		{[]listing{on(1)}, 1, true},
		{[]listing{none}, 1, false},
		{[]listing{on(1), on(1), on(1)}, 2, true},
		{[]listing{none, none, on(1)}, 2, false},
		{[]listing{on(1), none, on(1)}, 3, true},
		{[]listing{on(1), none, none}, 3, false},
		{[]listing{on(8), on(9), on(8)}, 2, true},
	} {
		tally, enough := newMemberTally(len(test.nodes)), 0
		for node, l := range test.nodes {
			var list []listing
			if l != none {
				list = append(list, l)
			}
			enough++
			if tally.count(node, list, nil) {
				break
			}
		}
		if there := len(tally.members()) == 1; there != test.want || enough != test.enough {
			t.Errorf("%v: there: %v after %d answers, want %v after %d", test.nodes, there, enough, test.want, test.enough)
		}
	}
}

func TestFailedNodesListNoMembers(t *testing.T) {
	tally := newMemberTally(3)
	x := []listing{{Member: Member{ID: "x"}, number: 1}}
	tally.count(0, x, nil)
	tally.count(1, nil, errors.New("broken"))
	if !tally.count(2, nil, nil) || tally.Close(nil) != quorum.Granted || len(tally.members()) != 0 {
		t.Errorf("one node of three lists it: %v", tally.members())
	}
}

// A command may arrive after the next one, over another connection.
func TestLateAnnouncementChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := bubble.Redis(t)
		m, err := NewSingle(client())
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		s, other := m.NewMembership("g"), m.NewMembership("g")
		for i, step := range []struct {
			number uint64
			says   string
			want   string
		}{{1, "one", "one"}, {3, "three", "three"}, {2, "two", "three"}, {3, "three", "three"}} {
			s.number.Store(step.number - 1)
			if _, err := s.Announce(t.Context(), step.says, time.Minute, false); err != nil {
				t.Fatal(err)
			}
			members, err := other.Announce(t.Context(), "", time.Minute, false)
			if err != nil {
				t.Fatal(err)
			}
			for _, member := range members {
				if member.ID == s.id && member.Metadata != step.want {
					t.Errorf("step %d: the member says %q, want %q", i, member.Metadata, step.want)
				}
			}
		}
	})
}
