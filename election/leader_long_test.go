//go:build long || !race

package election

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// The lease of an acquisition whose reply was lost is no term either. The candidate may see it before it has released it.
func TestCandidateDoesNotNameItselfAfterALostReply(t *testing.T) {
	for outage := 1500 * time.Millisecond; outage < 4*time.Second; outage += 50 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			server, _ := bubble.Redis(t)
			a := newCandidate(t, newHistory(), server, "a")
			if _, _, err := a.m.Holder(t.Context(), "other"); err != nil { // This opens the connection.
				t.Fatal(err)
			}
			a.link.Delay(bubble.ToClient, 10*time.Millisecond)
			a.run()
			for !server.Exists(leaseKey) {
				time.Sleep(time.Millisecond)
			}
			a.link.Cut()
			time.Sleep(outage)
			a.link.Mend()
			for range 5000 {
				if id, epoch := a.Leader(); id != "" && !a.IsLeader() {
					t.Fatalf("after an outage of %v, a does not lead, and names %q with epoch %d as the leader", outage, id, epoch)
				}
				time.Sleep(time.Millisecond)
			}
		})
	}
}
