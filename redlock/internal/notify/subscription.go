package notify

import (
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// subscription is the state of one channel on the connection.
type subscription struct {
	pending   int  // So many SUBSCRIBE commands are not answered yet.
	confirmed bool // The server has confirmed the last SUBSCRIBE.
	dropped   bool // The channel has no watches any more.
	refused   bool // The server has refused the last SUBSCRIBE, which is sent again after a delay.
}

func (ls *Listener) isUnwatched() bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.watches) == 0
}

// nextChanges returns the channels to subscribe to and to unsubscribe from, and records that this is done.
func (ls *Listener) nextChanges() (subscribeTo, unsubscribeFrom []string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for name := range ls.changed {
		c := ls.channels[name]
		switch watched, subscribed := ls.watches[name] != nil, c != nil && !c.dropped; {
		case watched && !subscribed:
			ls.recordSubscribe(name)
			subscribeTo = append(subscribeTo, name)
		case subscribed && !watched:
			c.dropped, c.confirmed = true, false
			unsubscribeFrom = append(unsubscribeFrom, name)
			ls.removeIfDropped(name)
		}
	}
	ls.changed = make(map[string]struct{})
	if len(subscribeTo) > 0 {
		ls.unconfirmed = append(ls.unconfirmed, append([]string(nil), subscribeTo...))
	}
	return subscribeTo, unsubscribeFrom
}

// recordSubscribe records a SUBSCRIBE for a channel. The caller holds ls.mu.
func (ls *Listener) recordSubscribe(name string) {
	c := ls.channels[name]
	if c == nil {
		c = new(subscription)
		ls.channels[name] = c
	}
	c.pending++
	c.confirmed, c.dropped, c.refused = false, false, false
}

// removeIfDropped forgets a channel without watches when all commands for it are answered. The caller holds ls.mu.
func (ls *Listener) removeIfDropped(name string) {
	if c := ls.channels[name]; c.dropped && c.pending == 0 {
		delete(ls.channels, name)
	}
}

// retryRefused returns the channels to subscribe to again, each with its own command, and records that this is done.
func (ls *Listener) retryRefused() (names []string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for name, c := range ls.channels {
		if c.refused {
			ls.recordSubscribe(name)
			ls.unconfirmed = append(ls.unconfirmed, []string{name})
			names = append(names, name)
		}
	}
	return names
}

// onDisconnected records that the connection has ended.
func (ls *Listener) onDisconnected() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	clear(ls.channels)
	ls.unconfirmed = nil
	clear(ls.changed)
	for name, ws := range ls.watches {
		ls.changed[name] = struct{}{}
		for _, w := range ws {
			w.onDisconnected(ls.index)
		}
	}
}

// handle passes a message on to the watches. It reports whether it was the refusal of a SUBSCRIBE.
func (ls *Listener) handle(r received) (refused bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	switch msg := r.message.(type) {
	case *redis.Message:
		for _, w := range ls.watches[msg.Channel] {
			if msg.Payload == wire.MetadataNotice {
				w.onReplaced(ls.index)
			} else {
				w.onRelease(ls.index)
			}
		}
	case *redis.Subscription:
		if msg.Kind == "subscribe" {
			ls.confirm(msg.Channel)
		}
	}
	if r.err == nil || len(ls.unconfirmed) == 0 {
		return false
	}
	for _, name := range ls.unconfirmed[0] {
		c := ls.channels[name]
		c.pending--
		c.refused = !c.dropped && c.pending == 0
		ls.removeIfDropped(name)
	}
	ls.unconfirmed = ls.unconfirmed[1:]
	return true
}

// confirm records that the server has confirmed a SUBSCRIBE. Only the last one for a channel counts, because an
// UNSUBSCRIBE may lie between it and the earlier ones. The caller holds ls.mu.
func (ls *Listener) confirm(name string) {
	c := ls.channels[name]
	if c == nil || len(ls.unconfirmed) == 0 {
		return
	}
	front := ls.unconfirmed[0]
	for i, n := range front {
		if n == name {
			front[i] = front[0]
			front = front[1:]
			break
		}
	}
	if ls.unconfirmed[0] = front; len(front) == 0 {
		ls.unconfirmed = ls.unconfirmed[1:]
	}
	c.pending--
	if c.pending > 0 || c.dropped {
		ls.removeIfDropped(name)
		return
	}
	c.confirmed = true
	for _, w := range ls.watches[name] {
		w.onSubscribed(ls.index)
	}
}
