// Package notify subscribes to the release channels of leases, with one connection for each node.
package notify

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

const (
	// pingInterval is the time after which an idle subscription is checked. Waiters do not depend on it: they also try
	// at the end of a TTL.
	pingInterval = 2 * time.Minute

	// A subscription that failed, was refused, or did not last is made again after a delay, which doubles each time from minRetryDelay up
	// to maxRetryDelay. Meanwhile waiters poll.
	minRetryDelay = 200 * time.Millisecond
	maxRetryDelay = time.Minute

	// poolInterval is the time between two readings of the counters of the client's pool, which cost no command. See
	// hasSwitchedServer.
	poolInterval = time.Second

	// idleTimeout is how long a connection without watches is kept for the next waiter.
	idleTimeout = 5 * time.Second

	// stableAfter is the age of a connection after which the next one is made without a delay.
	stableAfter = 10 * time.Second
)

// Listener has the subscription connection to a node, which all Watches share. Its goroutine runs while there are Watches. It subscribes to
// the channels that are watched, and unsubscribes from the others.
type Listener struct {
	ctx     context.Context      // The goroutine ends with ctx.
	client  subscriber           // client is nil if the node's client cannot subscribe.
	index   int                  // index identifies the node to a Watch.
	timeout func() time.Duration // timeout returns how long the answer to a ping may take.
	spawn   func(func()) bool
	pool    poolMonitor

	// Each of these channels holds a token after the event that it is named for.
	watchesChanged chan struct{}
	checkRequested chan struct{}
	nodeRecovered  chan struct{} // The node answers commands again.

	// mu guards the fields below. The keys of the maps are the names of channels.
	mu          sync.Mutex
	watches     map[string][]*Watch
	changed     map[string]struct{}      // The watches of these channels have changed since nextChanges.
	channels    map[string]*subscription // The subscriptions belong to the current connection.
	unconfirmed [][]string               // Each SUBSCRIBE that is not fully answered has its channels here, the oldest first.
	running     bool
}

type subscriber interface {
	Subscribe(ctx context.Context, channels ...string) *redis.PubSub
}

// NewListener returns the Listener of the node with this index. It starts its goroutine with spawn.
func NewListener(ctx context.Context, client transport.Client, index int, timeout func() time.Duration, spawn func(func()) bool) *Listener {
	s, _ := client.(subscriber)
	if _, ok := client.(*redis.Ring); ok { // A Ring may have the channel on another shard than the lease.
		s = nil
	}
	return &Listener{
		ctx: ctx, client: s, index: index, timeout: timeout, spawn: spawn,
		watchesChanged: make(chan struct{}, 1),
		checkRequested: make(chan struct{}, 1),
		nodeRecovered:  make(chan struct{}, 1),
		watches:        make(map[string][]*Watch),
		changed:        make(map[string]struct{}),
		channels:       make(map[string]*subscription),
	}
}

// CanSubscribe reports whether the client can subscribe.
func (ls *Listener) CanSubscribe() bool { return ls.client != nil }

// Add passes the messages of a channel to w, until Remove.
func (ls *Listener) Add(w *Watch) {
	if !ls.CanSubscribe() {
		return
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.watches[w.channel] = append(ls.watches[w.channel], w)
	if c := ls.channels[w.channel]; c != nil && c.confirmed {
		w.onSubscribed(ls.index)
	}
	if !ls.running {
		ls.running = ls.spawn(ls.run)
	}
	ls.changed[w.channel] = struct{}{}
	signal(ls.watchesChanged)
}

// Remove ends what Add began.
func (ls *Listener) Remove(w *Watch) {
	if !ls.CanSubscribe() {
		return
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.watches[w.channel] = slices.DeleteFunc(ls.watches[w.channel], func(other *Watch) bool { return other == w })
	if len(ls.watches[w.channel]) == 0 {
		delete(ls.watches, w.channel)
	}
	ls.changed[w.channel] = struct{}{}
	signal(ls.watchesChanged)
}

// RequestCheck is called when commands to the node have failed. If the connection is dead it is replaced: a server that
// is frozen, or was replaced by another one, does not close it.
func (ls *Listener) RequestCheck() { signal(ls.checkRequested) }

// OnRecovery is called when the node answers commands again. The next connection is made at once, although the delay
// has grown during the outage.
func (ls *Listener) OnRecovery() { signal(ls.nodeRecovered) }

// signal puts a token into c, unless c holds a token already. c must have a capacity of one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run makes one connection after the other, until there are no watches.
func (ls *Listener) run() {
	delay := time.Duration(0)
	for !ls.stopIfIdle(ls.ctx) {
		begin := time.Now()
		again := ls.serve(ls.ctx)
		ls.onDisconnected()
		switch {
		case time.Since(begin) >= stableAfter || again && delay == 0:
			delay = 0
		case delay == 0:
			delay = minRetryDelay
		default:
			delay = min(2*delay, maxRetryDelay)
		}
		if delay > 0 && !ls.isUnwatched() && ls.waitUntilRecovered(ls.ctx, backoff.Jittered(delay)) {
			delay = 0
		}
	}
}

// waitUntilRecovered waits for d, until the node answers commands again, or until ctx ends. It reports whether the node
// answers.
func (ls *Listener) waitUntilRecovered(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ls.nodeRecovered:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// stopIfIdle reports whether the goroutine must end. Then the next watch starts another one.
func (ls *Listener) stopIfIdle(ctx context.Context) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.running = len(ls.watches) > 0 && ctx.Err() == nil
	return !ls.running
}
