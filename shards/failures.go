package shards

import (
	"strconv"
	"sync"
	"time"

	"k8s.io/client-go/util/flowcontrol"
)

// failures records for which shards something has failed lately. It is safe for concurrent use.
type failures struct {
	mu     sync.Mutex
	pauses *flowcontrol.Backoff // Each shard has its own pause, and so has anyShard.
}

const anyShard = -1

func newFailures(leaseDuration time.Duration) *failures {
	return &failures{pauses: flowcontrol.NewBackOff(4*leaseDuration, 64*leaseDuration)}
}

// record records a failure. For four LeaseDurations, other members are preferred for the shard, and this member takes no shards from
// others, which may work well. This doubles if it fails again after that.
func (f *failures) record(shard int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range []int{shard, anyShard} {
		if !f.has(s) {
			f.pauses.Next(strconv.Itoa(s), time.Now())
		}
	}
}

// has reports whether a shard has failed lately.
func (f *failures) has(shard int) bool {
	return f.pauses.IsInBackOffSinceUpdate(strconv.Itoa(shard), time.Now())
}
