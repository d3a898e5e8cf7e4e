package election

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/redlock"
)

// story returns the history of ns/name in short.
func story(t *testing.T, m *redlock.Manager) string {
	t.Helper()
	terms, err := History(t.Context(), m, "ns", "name")
	if err != nil {
		t.Fatal(err)
	}
	var text []string
	for _, term := range terms {
		text = append(text, fmt.Sprintf("%d %s %s", term.Epoch, term.Identity, term.Reason))
	}
	return strings.Join(text, ", ")
}

func TestHistorySaysWhyEachTermEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		reader := newCandidate(t, newHistory(), server, "reader").m
		var cut time.Time
		for i, end := range []func(*replica){
			func(*replica) {},
			func(c *replica) { _ = c.StepDown(t.Context()) },
			func(c *replica) { c.link.Cut(); cut = time.Now() },
			func(c *replica) { server.Del(leaseKey); c.link.Cut() },
		} {
			c := newCandidate(t, newHistory(), server, string(rune('a'+i))).run()
			time.Sleep(time.Minute)
			end(c)
			c.end()
		}
		if got, want := story(t, reader), "1 a released, 2 b stepped down, 3 c expired, 4 d gone"; got != want {
			t.Fatalf("%s, want %s", got, want)
		}
		terms, _ := History(t.Context(), reader, "ns", "name")
		if lasted, after := terms[0].End.Sub(terms[0].Start), terms[2].End.Sub(cut); lasted != time.Minute || after < 12*time.Second || after > 15*time.Second {
			t.Errorf("the first term lasted %v, and the third expired %v after the cut", lasted, after)
		}
	})
}

func TestHandoverGoesToTheNamedCandidateOrSoonToAnybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		var all []*replica
		for _, name := range []string{"a", "web-10_x", "web-1_x", "b"} {
			all = append(all, newCandidate(t, newHistory(), server, name).run())
			synctest.Wait()
		}
		all[2].link.Delay(bubble.Both, 50*time.Millisecond) // With this delay, the candidate would lose every race.
		for _, to := range []string{"web-1", "b", "absent"} {
			if err := RequestHandover(t.Context(), all[0].m, "ns", "name", to); err != nil {
				t.Fatal(err)
			}
			time.Sleep(9 * time.Second)
		}
		if got := story(t, all[0].m); !strings.HasPrefix(got, "1 a stepped down, 2 web-1_x stepped down, 3 b stepped down, 4 ") || len(leaders(all...)) != 1 {
			t.Error(got)
		}
	})
}
