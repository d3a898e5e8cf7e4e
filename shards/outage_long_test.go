//go:build long || !race

package shards

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestGroupThatStartsBeforeRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 64)
		g.server.SetError("LOADING Redis is loading the dataset in memory")
		for i := range 4 {
			g.join(fmt.Sprint("m", i))
		}
		time.Sleep(10 * time.Second)
		g.server.SetError("")
		time.Sleep(3 * retryPeriod)
		g.wantEven(4)
		if begun, _ := g.forget(); begun != g.shards {
			t.Errorf("Work was called %d times for %d shards", begun, g.shards)
		}
	})
}
