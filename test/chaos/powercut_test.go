//go:build chaos && linux

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// cutTTL leaves a candidate the time to begin while the leader that is cut off still leads, also on a busy machine.
const cutTTL = 3 * time.Second

// TestPowerCutIsNoDangerWithRestartGuard expects one leader at a time when all servers lose power while the leader is cut off.
func TestPowerCutIsNoDangerWithRestartGuard(t *testing.T) {
	library := wallclock(t)
	each(t, 4, func(t *testing.T, seed uint64) {
		if err := cutPower(t, seed, cutTTL, library, true); err != nil {
			t.Error(err)
		}
	})
}

// TestPowerCutIsFoundWithoutRestartGuard expects the opposite, so that the test above would see it: two lead at a time. It
// gives the candidate that begins some more chances to be quick enough, with more time for each.
func TestPowerCutIsFoundWithoutRestartGuard(t *testing.T) {
	t.Parallel()
	library := wallclock(t)
	const chances = 5
	for n := range uint64(chances) {
		var err error
		t.Run(fmt.Sprintf("seed=%d", n+1), func(t *testing.T) { err = cutPower(t, n+1, time.Duration(n+1)*cutTTL, library, false) })
		if err != nil {
			t.Logf("found in plan %d: %v", n+1, err)
			if !errors.Is(err, errNotLinearizable) {
				t.Error("that is something else")
			}
			return
		}
	}
	t.Errorf("nothing was found in %d plans", chances)
}

// cutPower runs one plan, and returns what is wrong with its history.
func cutPower(t *testing.T, seed uint64, ttl time.Duration, library string, guarded bool) error {
	r := rand.New(rand.NewPCG(seed, 1))
	c := newCluster(t, setup{nodes: 3, ttl: ttl, kinds: mixed(r), unguarded: !guarded, library: library})
	c.awaitLeader()
	from := between(r, 0, retryPeriod(ttl)) // wherever the leader is between two renewals
	c.run(c.during("all servers", from, from+2*ttl, c.powerCut(r)))
	c.awaitLeader()
	c.awaitEnd()
	c.sum(1)
	return c.history.check(true, c.folder)
}
