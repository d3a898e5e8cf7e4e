package election

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// maxHeldWait is the longest time between two reads while somebody leads. It matters for a key that does not expire.
const maxHeldWait = time.Minute

// maxVacantWait is the longest time between two reads while nobody leads: an acquisition is not published.
const maxVacantWait = time.Second

// Watch returns a channel that receives the current leader of an election at once, and then every change: another term,
// another advertised value, and the zero Leader when nobody leads. It does not take part in the election. A slow reader
// receives the latest state only.
//
// When its reads of Redis have failed for the leader's LeaseDuration, Watch sends the zero Leader. It does not for a leader with OrLease,
// which needs no Redis to go on. Before the first successful read it sends nothing.
//
// Watch learns of a release and of an advertised value within milliseconds. The end of a leader that crashed is noticed when
// the TTL that was read last is over, a minute later at most. Where releases cannot be received, Watch reads the lease every
// 2s, the default RetryPeriod.
//
// The channel is closed when ctx ends or m is closed, and immediately if m is nil or the name is not valid.
func Watch(ctx context.Context, m *redlock.Manager, namespace, name string) <-chan Leader {
	out := make(chan Leader, 1)
	keys, err := candidate.NewKeys(namespace, name)
	if err != nil || m == nil {
		close(out)
		return out
	}
	go func() {
		defer close(out)
		watch(ctx, m, keys, func(l Leader) {
			select {
			case <-out: // The reader has not taken the last value, which is now out of date.
			default:
			}
			out <- l // This does not block, because this goroutine is the only sender.
		})
	}()
	return out
}

func watch(ctx context.Context, m *redlock.Manager, keys candidate.Keys, send func(Leader)) {
	w := candidate.Watch(m, keys, candidate.DefaultRetryPeriod)
	defer w.Close()
	var seen sighting
	var last *Leader
	_ = candidate.Follow(ctx, w, maxHeldWait, maxVacantWait, func() (candidate.Holder, error) {
		h, err := candidate.Read(ctx, m, keys)
		if l := leaderOf(h); seen.record(h, err) && (last == nil || !l.equal(*last)) {
			last = &l
			send(l)
		}
		return h, err
	})
}
