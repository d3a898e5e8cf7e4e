package shards

import (
	"testing"
	"testing/synctest"
	"time"
)

// The others have never followed its shards. The group fails the test if two work on a shard, or if an epoch does not grow.
func TestMemberGoesDownTogetherWithTheDataOfRedis(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 6)
		g.join("a")
		g.join("b")
		c := g.join("c")
		time.Sleep(5 * retryPeriod)
		g.wantEven(3)
		c.link.Silence()
		defer c.link.Mend()
		g.server.FlushAll()
		time.Sleep(3*retryPeriod + leaseDuration + time.Second) // it is late after two, and the others refresh once in each
		g.wantEven(2)
	})
}
