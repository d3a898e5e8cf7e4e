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

// Watch returns a channel that receives the current leader of an election immediately, and then every change: a new term, a new advertised
// value, and the zero Leader when there is no leader. It does not take part in the election. A slow reader receives the latest state only.
//
// When its Redis reads have failed for the leader's LeaseDuration, Watch sends the zero Leader, unless the leader uses OrLease and so can
// continue without Redis. Before the first successful read it sends nothing.
//
// Watch sees a release or a new advertised value within milliseconds. It notices a leader crash when the TTL that it last read expires,
// after a minute at most. If release notifications are unavailable, Watch polls every 2s, the default RetryPeriod.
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
