//go:build long

package model

import (
	"strings"
	"testing"
)

// TestModelFindsFaultsOfTheProtocol introduces one error at a time, and expects a violation.
func TestModelFindsFaultsOfTheProtocol(t *testing.T) {
	for _, c := range []struct {
		name string
		rules
		want string
	}{
		{"phase 2 without the token check", rules{fenced: true, anyClock: true, ahead: 1, faults: 1, fault: agreeWithoutToken}, sameToken},
		{"a store on a node that had not granted", rules{fenced: true, anyClock: true, ahead: 1, faults: 1, fault: storeWithoutGrant}, sameToken},
		{"a store of a token that is not new", rules{fenced: true, anyClock: true, pair: true, ahead: 1, faults: 3, fault: storeOldToken}, sameToken},
		{"a quorum of one", rules{fault: quorumOfOne}, noMajority},
		{"a node that forgets, without the guard", rules{restarts: 1}, twoHold},
		{"a release without compare", rules{fault: releaseWithoutCompare}, noMajority},
		{"a renewal that recreates", rules{renewals: 1, faults: 1, fault: renewalRecreates}, ownerlessKey},
		{"a node that is given the lease twice", rules{renewals: 1, faults: 1, fault: healedTwice}, ownerlessKey},
		{"a release that is not repeated", rules{faults: 1, fault: releasedOnce}, ownerlessKey},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := c.search()
			t.Logf("%d states:\n%s", found.states, strings.Join(found.trace, "\n"))
			if found.broken != c.want {
				t.Errorf("the search finds %q, want %q", found.broken, c.want)
			}
		})
	}
}

// While clocks break exclusion, a lease that was requested before another was acquired may be acquired after it, with the lower
// token.
func TestTokensOfOverlappingRequestsMayBeOutOfOrder(t *testing.T) {
	found := (&rules{fenced: true, observed: true, anyClock: true, faults: 2, inOrder: true}).search()
	t.Logf("%d states:\n%s", found.states, strings.Join(found.trace, "\n"))
	if found.broken != lowerTokenLater {
		t.Errorf("the search finds %q", found.broken)
	}
}
