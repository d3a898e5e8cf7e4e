package election

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/record"
	"github.com/ndyakov/go-redlock/redlock"
)

const (
	// watchPoll is the time between two reads where releases cannot be received.
	watchPoll = 2 * time.Second

	// maxVacantWait is the longest time between two reads while nobody leads: an acquisition is not published.
	maxVacantWait = time.Second

	// maxHeldWait is the longest time between two reads while somebody leads. It matters for a key that does not expire.
	maxHeldWait = time.Minute
)

// Watch returns a channel that receives the current leader of an election at once, and then every change: another term,
// another advertised value, and the zero Leader when nobody leads. It does not take part in the election. A slow reader
// receives the latest state only. While Redis cannot be reached, nothing is sent.
//
// Watch learns of a release and of an advertised value within milliseconds. The end of a leader that crashed is noticed when
// the TTL that was read last is over, a minute later at most. Where releases cannot be received, Watch reads the lease every
// 2s, the default RetryPeriod.
//
// The channel is closed when ctx ends or m is closed, and immediately if m is nil or the name is not valid.
func Watch(ctx context.Context, m *redlock.Manager, namespace, name string) <-chan Leader {
	out := make(chan Leader, 1)
	keys, err := record.NewKeys(namespace, name)
	if err != nil || m == nil {
		close(out)
		return out
	}
	go func() {
		defer close(out)
		watch(ctx, m, keys.Lease, func(l Leader) {
			select {
			case <-out: // not received yet, and out of date
			default:
			}
			out <- l // does not block: this goroutine is the only sender
		})
	}()
	return out
}

func watch(ctx context.Context, m *redlock.Manager, key string, send func(Leader)) {
	w := m.Watch(key)
	defer w.Close()
	w.Poll, w.Metadata = pollEvery(watchPoll), true
	var last Leader
	vacantWait := time.Duration(0)
	for first := true; ; {
		h, held, err := m.Holder(ctx, key)
		wait := maxVacantWait
		if err == nil {
			l := Leader{}
			if held {
				l, wait, vacantWait = leaderOf(h), min(h.TTL, maxHeldWait), 0
			} else {
				vacantWait = min(2*vacantWait+5*time.Millisecond, maxVacantWait)
				wait = vacantWait
			}
			if first || !l.equal(last) {
				send(l)
			}
			first, last = false, l
		}
		if w.Wait(ctx, wait) != nil {
			return
		}
	}
}
