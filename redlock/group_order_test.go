package redlock

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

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
