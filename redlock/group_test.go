package redlock_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

const membersTTL = 15 * time.Second

// announce returns what the members of a group have announced, in order and without their IDs.
func announce(t *testing.T, s *redlock.Membership, metadata string) string {
	t.Helper()
	members, err := s.Announce(t.Context(), metadata, membersTTL, false)
	must.Succeed(t, err)
	var all []string
	for _, m := range members {
		all = append(all, m.Metadata)
		if m.TTL <= 0 || m.TTL > membersTTL {
			t.Errorf("the TTL of %q is %v", m.Metadata, m.TTL)
		}
		if m.ID == s.ID() && m.Metadata != metadata {
			t.Errorf("the member reads %q of itself, want %q", m.Metadata, metadata)
		}
	}
	return strings.Join(all, " ")
}

// sorted returns a and b in the order of their IDs, which is the order of the list.
func sorted(a, b *redlock.Membership) (first, second *redlock.Membership) {
	if b.ID() < a.ID() {
		return b, a
	}
	return a, b
}

func TestMembersOfAGroupSeeEachOther(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		a, b := sorted(w.instance(t, redlock.Config{}).NewMembership("g"), w.instance(t, redlock.Config{}).NewMembership("g"))
		for _, step := range []struct {
			who            *redlock.Membership
			says, wantList string
		}{
			{a, "a1", "a1"}, {b, "b1", "a1 b1"}, {a, "a:2\n", "a:2\n b1"}, {b, "", "a:2\n "},
		} {
			if got := announce(t, step.who, step.says); got != step.wantList {
				t.Errorf("after %q the members are %q, want %q", step.says, got, step.wantList)
			}
		}
		time.Sleep(10 * time.Second)
		announce(t, a, "a3")
		time.Sleep(10 * time.Second)
		if got := announce(t, a, "a4"); got != "a4" {
			t.Errorf("after the TTL of the other the members are %q", got)
		}
		time.Sleep(membersTTL + time.Millisecond)
		w.wantFree(t, "g")
		if w.holding("g") > 0 {
			t.Error("the group outlives its members")
		}
	})
}

// A node that missed an announcement is outvoted by one that has it.
func TestLatestAnnouncementCounts(t *testing.T) {
	inVirtualTimeOn(t, 3, func(t *testing.T, w world) {
		pa, pb := w.instance(t, redlock.Config{}), w.instance(t, redlock.Config{})
		a, b := pa.NewMembership("g"), pb.NewMembership("g")
		announce(t, a, "old")
		time.Sleep(time.Second) // all nodes have it
		pa.links[0].Cut()
		announce(t, a, "new")
		pb.links[1].Cut()
		if got := announce(t, b, "b"); !strings.Contains(got, "new") {
			t.Errorf("the members are %q", got)
		}
	})
}

func TestAlertWakesWatchersOfTheGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		watcher := w.instance(t, redlock.Config{})
		watch := watcher.Watch("g")
		defer watch.Close()
		_ = watch.Wait(t.Context(), time.Second) // the subscription is made
		s := w.instance(t, redlock.Config{}).NewMembership("g")
		for _, test := range []struct {
			name string
			act  func() error
			want bool
		}{
			{"an announcement", func() error { _, err := s.Announce(t.Context(), "", membersTTL, false); return err }, false},
			{"an alert", func() error { _, err := s.Announce(t.Context(), "", membersTTL, true); return err }, true},
		} {
			begin := time.Now()
			must.Succeed(t, test.act())
			must.Succeed(t, watch.Wait(t.Context(), time.Minute))
			if woken := time.Since(begin) < time.Second; woken != test.want {
				t.Errorf("%s wakes: %v, want %v", test.name, woken, test.want)
			}
		}
	})
}

func TestAnnouncementWithoutAMajorityIsInconclusive(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, w world) {
		p := w.instance(t, redlock.Config{})
		s := p.NewMembership("g")
		announce(t, s, "a")
		for i := range len(w)/2 + 1 {
			p.links[i].Silence()
		}
		_, err := s.Announce(t.Context(), "a", membersTTL, false)
		wantIs(t, err, redlock.ErrInconclusive)
		p.each((*bubble.Link).Mend)
		announce(t, s, "a")
	})
}

func TestBadAnnouncementsAreRefusedByName(t *testing.T) {
	s := newSite(t, 1)
	m := s.manager(t, redlock.Config{})
	long := strings.Repeat("x", redlock.MaxMetadata+1)
	for _, test := range []struct {
		group, metadata string
		ttl             time.Duration
		want            string
	}{
		{"", "", time.Second, `key is ""`},
		{"g", long, time.Second, "metadata is 65537 bytes"},
		{"g", "", 0, "ttl is 0s"},
		{"g", "", redlock.MaxExpiry + 1, "ttl is 876000h0m0.000000001s"},
	} {
		_, err := m.NewMembership(test.group).Announce(t.Context(), test.metadata, test.ttl, false)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("the error is %v, want it to say %q", err, test.want)
		}
	}
	key := redistest.Key(t)
	must.Succeed(t, s.servers[0].Client().Set(t.Context(), key, "text", 0).Err())
	if _, err := m.NewMembership(key).Announce(t.Context(), "", time.Second, false); err == nil || !strings.Contains(err.Error(), "WRONGTYPE") {
		t.Errorf("the error for a key of another type is %v", err)
	}
	must.Succeed(t, m.Close())
	_, err := m.NewMembership("g").Announce(context.Background(), "", time.Second, false)
	wantIs(t, err, redlock.ErrClosed)
}

// Real servers execute the script differently from miniredis, and replicate it.
func TestGroupOnRealServers(t *testing.T) {
	onRealServers(t, func(t *testing.T, s *site) {
		key := redistest.Key(t)
		a, b := sorted(s.manager(t, redlock.Config{}).NewMembership(key), s.manager(t, redlock.Config{}).NewMembership(key))
		announce(t, a, "a")
		if got := announce(t, b, "b"); got != "a b" {
			t.Errorf("the members are %q", got)
		}
		time.Sleep(10 * time.Millisecond)
		_, err := a.Announce(t.Context(), "a", time.Millisecond, false)
		must.Succeed(t, err)
		wait.Within(t, membersTTL/2, "a member whose TTL has ended is gone", func() bool { return announce(t, b, "b") == "b" })
	})
}
