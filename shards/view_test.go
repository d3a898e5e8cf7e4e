package shards

import (
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/shardgroup"
	"github.com/ndyakov/go-redlock/redlock"
)

// The clock of Redis is set back by 10s, so the first listed TTL is too long. The next announcement is in time again.
func TestMemberIsNotLateAfterAClockStep(t *testing.T) {
	const gap = 2 * retryPeriod
	var cache memberCache
	now := time.Now()
	listed := func(ttl time.Duration) []redlock.Member {
		return []redlock.Member{{ID: "a", Metadata: shardgroup.Entry{Identity: "a", Shards: 1}.Encode(), TTL: ttl}}
	}
	cache.update(listed(leaseDuration+10*time.Second), now, gap, leaseDuration)
	cache.update(listed(leaseDuration), now, gap, leaseDuration)
	if members := cache.withShards(1); len(members) != 1 || members[0].late {
		t.Errorf("the members are %+v", members)
	}
	cache.update(listed(leaseDuration-gap-1), now, gap, leaseDuration)
	if !cache.withShards(1)[0].late {
		t.Error("a member that has missed two RetryPeriods is not late")
	}
}
