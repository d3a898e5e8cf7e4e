package redlock

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/notify"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

const (
	// expiryMargin is added to the TTL of a holder, because the key lives until its last millisecond is over. A waiter
	// that still comes too early waits for the margin again.
	expiryMargin = 500 * time.Microsecond

	// releaseJitter is the time over which waiters try again after a release on several nodes. If they all came at
	// once, each could get one node.
	releaseJitter = 4 * time.Millisecond

	// maxRacers is about how many of the waiters for a single node try at once after a release. The others wait for the time
	// of an acquisition, headStart, and then come over maxRaceJitter at most.
	maxRacers     = 3
	headStart     = 2 * time.Millisecond
	maxRaceJitter = 16 * time.Millisecond

	// recountEvery is after how many releases a waiter that has not raced counts the waiters again.
	recountEvery = 8

	// quorumNoticeTimeout is how long a waiter that got the notice of a release from one node waits for the majority.
	quorumNoticeTimeout = 10 * time.Millisecond
)

// Watch waits until a lease may be free. Manager.Watch returns it. It is used by one goroutine, and must be closed.
type Watch struct {
	// Poll is how long Wait blocks if release notifications are unavailable, plus up to 50% jitter. Manager.Watch sets it to the
	// RetryDelay. It must be positive, and may be changed before the first Wait.
	Poll time.Duration

	// Metadata makes Wait also return when the holder has replaced its metadata: see Lock.SetMetadata. It may be changed before the first
	// Wait.
	Metadata bool

	m     *Manager
	heard *notify.Watch

	waiters   atomic.Int32 // The channel had this many subscribers at the last count. 0 means that the number is unknown.
	counted   bool         // The waiters were counted on this subscription, and not long ago.
	lostRaces int          // Another waiter was faster after this many releases in a row.
	woken     wakeReason   // woken says why the last Wait has returned.
}

type wakeReason uint8

const (
	noRelease wakeReason = iota
	firstAfterRelease
	laterAfterRelease // Other waiters had a head start.
)

// Watch subscribes to releases of the lease at key. All Watches share one subscription connection to each node. The
// caller must close the Watch.
func (m *Manager) Watch(key string) *Watch {
	w := &Watch{Poll: m.cfg.RetryDelay, m: m, heard: notify.NewWatch(wire.ReleaseChannel(key), len(m.peers))}
	for _, p := range m.peers {
		p.listener.Add(w.heard)
	}
	w.heard.Clear() // The caller has not read the lease yet, so it has missed nothing.
	return w
}

// Close ends the subscription.
func (w *Watch) Close() {
	for _, p := range w.m.peers {
		p.listener.Remove(w.heard)
	}
}

// Wait returns nil when it is time to read the lease again: when the lease was released, or may have been, since the Watch was created or
// the last Wait returned; when ttl, the holder's remaining TTL, has passed; when the metadata was replaced, if w.Metadata is set; or after
// w.Poll if it cannot subscribe on a majority of the nodes. It returns ctx's error if ctx ends first, and ErrClosed if the Manager is
// closed first.
func (w *Watch) Wait(ctx context.Context, ttl time.Duration) error {
	if w.woken != noRelease { // The caller waits again after a release, so another waiter was faster.
		w.lostRaces++
		w.counted = w.counted && w.woken != firstAfterRelease && w.lostRaces%recountEvery != 0
	}
	w.woken = noRelease
	w.countWaiters()
	end := time.Now().Add(min(ttl, MaxExpiry) + expiryMargin + w.jitter()/2)
	timer := time.NewTimer(w.timeout(end))
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			w.heard.Clear()
			return nil
		case <-w.heard.Changed():
		case <-ctx.Done():
			return ctx.Err()
		case <-w.m.ctx.Done():
			return ErrClosed
		}
		switch n := w.heard.Notices(); {
		case n.Released, n.MayHaveMissed, n.Replaced && w.Metadata:
			return w.wake(ctx, n)
		case n.ReleasedOnSome:
			timer.Reset(min(quorumNoticeTimeout, w.timeout(end)))
		default:
			timer.Reset(w.timeout(end)) // The subscription may have been lost.
		}
	}
}

// Released reports whether the last Wait returned right after a release. The lease is then probably free, and an attempt to
// acquire it need not read it first.
func (w *Watch) Released() bool { return w.woken == firstAfterRelease }

// wake waits for the turn of this waiter after a notice.
func (w *Watch) wake(ctx context.Context, n notify.Notices) error {
	defer w.heard.Clear() // The caller reads the lease next, so further notices of the same release would wake it in vain.
	d := w.jitter()
	switch {
	case n.Released && (d == 0 || w.m.Mode() == ModeRedlock):
		w.woken = firstAfterRelease
	case n.Released:
		w.woken = laterAfterRelease
	case n.MayHaveMissed:
		w.counted = false
	}
	if d == 0 {
		return nil
	}
	return w.m.sleep(ctx, d)
}

// resetRaces is called when the lease was acquired.
func (w *Watch) resetRaces() { w.lostRaces, w.woken = 0, noRelease }

// timeout returns how long Wait waits without a notice.
func (w *Watch) timeout(end time.Time) time.Duration {
	if w.heard.Notices().Subscribed {
		return time.Until(end)
	}
	return min(time.Until(end), backoff.Jittered(w.Poll))
}

// jitter returns a random delay, so that not all waiters for a lease come at once.
func (w *Watch) jitter() time.Duration {
	waiters := int(w.waiters.Load())
	if waiters == 0 {
		waiters = 1 << min(w.lostRaces, 5)
	}
	spread := min(time.Duration(waiters)*time.Millisecond/2, maxRaceJitter)
	switch {
	case w.m.Mode() == ModeRedlock:
		return backoff.UpTo(max(spread, releaseJitter))
	case backoff.Below(waiters) < maxRacers:
		return 0
	default:
		return headStart + backoff.UpTo(spread)
	}
}

// waitSubscribed waits until a majority of the nodes is subscribed to, for the OperationTimeout at most. Without a
// majority Wait polls.
func (w *Watch) waitSubscribed(ctx context.Context) {
	able := 0
	for _, p := range w.m.peers {
		if p.listener.CanSubscribe() {
			able++
		}
	}
	timer := time.NewTimer(min(w.m.cfg.OperationTimeout, w.Poll))
	defer timer.Stop()
	for able >= w.m.Quorum() && !w.heard.Notices().Subscribed {
		select {
		case <-w.heard.Changed():
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		case <-w.m.ctx.Done():
			return
		}
	}
	w.heard.Clear()
}

// countWaiters asks a single node how many clients are waiting, unless that is known. It does not wait for the answer.
func (w *Watch) countWaiters() {
	p := w.m.peers[0]
	if w.counted || w.m.Mode() != ModeSingle || !p.CanProcess() || !w.heard.Notices().Subscribed {
		return
	}
	w.counted = true
	c := &transport.Command{Ctx: w.m.ctx}
	c.Plain("PUBSUB", "NUMSUB", w.heard.Channel()) // A Cluster client subscribes on the server that has this key.
	c.Handler = transport.HandlerFunc(func(_ *transport.Command, v wire.Reply, _ error) {
		if counts, _ := v.([]wire.Reply); len(counts) == 2 { // The reply has the channel and the number of clients.
			n, _ := counts[1].(int64)
			w.waiters.Store(int32(n))
		}
	})
	p.Submit(c)
}
