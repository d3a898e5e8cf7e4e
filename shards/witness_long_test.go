//go:build long || !race

package shards

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestShardsWithTooLowEpochsGetHigherTerms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const count = 16 // so that the newcomer keeps some, however they are assigned
		g := newGroup(t, count)
		first := g.join("first")
		time.Sleep(2 * retryPeriod)
		old := g.join("old")
		time.Sleep(2 * retryPeriod)
		epochs := func() (all [count]uint64) {
			for shard := range all {
				h, _, err := old.manager.Holder(t.Context(), fmt.Sprintf("{ns/name/%d}:lease", shard))
				if err != nil {
					t.Fatal(err)
				}
				all[shard] = h.FencingToken
			}
			return all
		}
		before := epochs()
		first.link.Cut() // for good: nobody that comes back has led its shards
		old.link.Cut()
		time.Sleep(2 * leaseDuration)
		g.server.FlushAll()

		fresh := newGroupOn(t, g.server, count) // it judges the newcomer, whose epochs begin again
		fresh.join("newcomer")
		time.Sleep(2 * retryPeriod)
		old.link.Mend()
		time.Sleep(4 * retryPeriod)
		for shard, epoch := range epochs() {
			if epoch != 0 && epoch <= before[shard] { // one that was free when the loss was noticed has a lock delay
				t.Errorf("shard %d has epoch %d after %d", shard, epoch, before[shard])
			}
		}
		time.Sleep(leaseDuration)
		for shard, epoch := range epochs() {
			if epoch <= before[shard] {
				t.Errorf("a LeaseDuration later, shard %d has epoch %d after %d", shard, epoch, before[shard])
			}
		}
	})
}
