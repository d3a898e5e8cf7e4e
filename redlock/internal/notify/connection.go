package notify

import (
	"context"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// noReconnect is a context that has ended. With it the client cannot open a new connection, which would hold
// its lock for as long as that takes.
var noReconnect = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// serve makes a connection, and handles it until it breaks or is not needed. It reports whether the next one may be
// made at once.
func (ls *Listener) serve(ctx context.Context) (again bool) {
	subscribeTo, _ := ls.nextChanges()
	ls.pool.begin(ls.poolCounts())
	sub := subscribe(ctx, ls.client, subscribeTo)
	if sub == nil {
		return false
	}
	var receiver sync.WaitGroup
	messages, ended := make(chan received), make(chan struct{})
	defer receiver.Wait()
	defer close(ended)
	defer sub.Close()

	receiver.Go(func() { receive(sub, messages, ended) })
	pingTimer := time.NewTimer(pingInterval) // The timer fires when a ping is due, or when its answer is overdue.
	defer pingTimer.Stop()
	retryTimer := time.NewTimer(maxRetryDelay) // The timer fires when the refused channels are due for another SUBSCRIBE.
	defer retryTimer.Stop()
	retryTimer.Stop()
	idleTimer := time.NewTimer(idleTimeout)
	defer idleTimer.Stop()
	poolTicker := time.NewTicker(poolInterval)
	defer poolTicker.Stop()
	pinged, delay := false, minRetryDelay
	ping := func() {
		if !pinged {
			pinged = true
			_ = sub.Ping(noReconnect)
			pingTimer.Reset(ls.timeout())
		}
	}
	for {
		select {
		case <-ls.watchesChanged:
			subscribeTo, unsubscribeFrom := ls.nextChanges()
			if len(subscribeTo) > 0 {
				_ = sub.Subscribe(noReconnect, subscribeTo...) // An error also ends the receiver, and so this loop.
			}
			if len(unsubscribeFrom) > 0 {
				_ = sub.Unsubscribe(noReconnect, unsubscribeFrom...)
			}
			idleTimer.Reset(idleTimeout)
			if ls.pool.wake() {
				poolTicker.Reset(poolInterval)
			}
		case r, ok := <-messages:
			if !ok {
				return false
			}
			pinged = false
			pingTimer.Reset(pingInterval)
			if ls.handle(r) {
				retryTimer.Reset(backoff.Jittered(delay))
				delay = min(2*delay, maxRetryDelay)
			}
		case <-idleTimer.C:
			if ls.isUnwatched() {
				return true
			}
		case <-retryTimer.C:
			// Each channel gets its own command, so that a forbidden channel does not affect the others.
			for _, c := range ls.retryRefused() {
				_ = sub.Subscribe(noReconnect, c)
			}
		case <-ls.checkRequested:
			ping()
		case <-poolTicker.C:
			hasSwitched, next := ls.checkPool()
			if hasSwitched {
				return true
			}
			poolTicker.Reset(next)
		case <-pingTimer.C:
			if pinged {
				return true
			}
			ping()
		case <-ctx.Done():
			return false
		}
	}
}

// subscribe returns a subscription to channels, or nil. If the client cannot subscribe now, the first use of the subscription fails.
func subscribe(ctx context.Context, node subscriber, channels []string) (sub *redis.PubSub) {
	if len(channels) == 0 {
		return nil
	}
	defer func() {
		if recover() != nil { // A Ring behind another client panics when all its shards are down.
			sub = nil
		}
	}()
	return node.Subscribe(ctx, channels...)
}

// received is a message, or an error that the server sent.
type received struct {
	message any
	err     error
}

// receive passes on what the server sends, until the connection breaks.
func receive(sub *redis.PubSub, messages chan<- received, ended <-chan struct{}) {
	defer close(messages)
	for {
		msg, err := sub.Receive(noReconnect)
		if err != nil && !transport.IsReply(err) {
			return
		}
		select {
		case messages <- received{msg, err}:
		case <-ended:
			return
		}
	}
}
