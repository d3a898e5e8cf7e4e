//go:build long || !race

package election

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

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
