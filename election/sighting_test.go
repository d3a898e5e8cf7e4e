package election

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestFollowerWithoutRedisNamesNobodyAfterALease(t *testing.T) {
	for name, row := range map[string]struct {
		fault func(*bubble.Link)
		lasts time.Duration
		want  []string
	}{
		"Redis refuses connections":          {(*bubble.Link).Cut, defaultLease + 5*time.Second, []string{"a", "", "a", "", "a"}},
		"Redis is silent":                    {(*bubble.Link).Silence, 2*defaultLease + 5*time.Second, []string{"a", "", "a", "", "a"}},
		"the outage is shorter than a lease": {(*bubble.Link).Cut, defaultLease - 2*time.Second, []string{"a"}},
		"control: Redis works":               {func(*bubble.Link) {}, 6 * defaultLease, []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				h := newHistory()
				newCandidate(t, h, server, "a").run()
				time.Sleep(time.Second)
				b := newCandidate(t, h, server, "b", func(c *Config) {
					c.OnLeader = func(l Leader) { h.add("OnLeader", l.Identity, l.Epoch) }
				}).run()
				go func() {
					for l := range Watch(t.Context(), b.m, "ns", "name") {
						h.add("Watch", l.Identity, l.Epoch)
					}
				}()
				time.Sleep(time.Second)

				for range 2 {
					row.fault(b.link)
					time.Sleep(row.lasts)
					if identity, _ := b.Leader(); (identity == "") != slices.Contains(row.want, "") {
						t.Errorf("Leader returns %q", identity)
					}
					b.link.Mend()
					time.Sleep(defaultLease)
				}
				for _, observer := range []string{"OnLeader", "Watch"} {
					if !slices.EqualFunc(h.of(observer, ""), row.want, func(e event, identity string) bool { return e.what == identity }) {
						t.Errorf("%s has not reported %q: %v", observer, row.want, h)
					}
				}
			})
		})
	}
}

func TestFailedReadsSayNobodyOnlyWhenTheLastLeaseHasEnded(t *testing.T) {
	holder := func(m candidate.Metadata, ttl time.Duration) candidate.Holder {
		m.HolderIdentity = "a"
		return candidate.Holder{Metadata: m, TTL: ttl}
	}
	for name, row := range map[string]struct {
		last       candidate.Holder
		saysNobody bool
	}{
		"the lease is over":        {holder(candidate.Metadata{LeaseDurationSeconds: 60}, time.Second), true},
		"the lease is longer":      {holder(candidate.Metadata{LeaseDurationSeconds: 61}, time.Second), false},
		"a plain lock is longer":   {holder(candidate.Metadata{}, time.Hour), false},
		"the leader has OrLease":   {holder(candidate.Metadata{LeaseDurationSeconds: 15, IsCopy: true}, time.Second), false},
		"no read has shown anyone": {candidate.Holder{}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s sighting
			away := errors.New("Redis is away")
			s.record(row.last, nil)
			s.record(candidate.Holder{}, away)
			time.Sleep(time.Minute)
			if got := s.record(candidate.Holder{}, away); got != row.saysNobody {
				t.Errorf("%s: a minute of failures says nobody: %t", name, got)
			}
		})
	}
}
