package notify

import (
	"sync"

	"github.com/ndyakov/go-redlock/redlock/internal/quorum"
)

// Watch collects what the nodes publish on one channel. It is safe for concurrent use.
type Watch struct {
	channel  string
	changed  chan struct{}
	onChange func(Notices) // If onChange is set, it is called instead of a signal on changed.

	mu            sync.Mutex
	nodes         []notice // Each node has its notices at its index.
	mayHaveMissed bool
}

// notice is a set of things that a node has said.
type notice uint8

const (
	subscribed notice = 1 << iota
	released
	replaced
)

// Notices is what a Watch has heard since Clear.
type Notices struct {
	Subscribed     bool // A majority of the nodes has confirmed the subscription, so no release is missed.
	MayHaveMissed  bool // The subscription has reached a majority since Clear, so a release before that may have been missed.
	ReleasedOnSome bool
	Released       bool // A majority of the nodes has published a release.
	Replaced       bool // A majority of the nodes has published that the metadata was replaced.
}

// NewWatch returns a Watch for the Listeners of so many nodes.
func NewWatch(channel string, nodes int) *Watch {
	return &Watch{channel: channel, changed: make(chan struct{}, 1), nodes: make([]notice, nodes)}
}

// NewWatchFunc is NewWatch for a caller that does not wait. onChange must not block, nor call the Watch or a Listener.
func NewWatchFunc(channel string, nodes int, onChange func(Notices)) *Watch {
	return &Watch{channel: channel, onChange: onChange, nodes: make([]notice, nodes)}
}

// Channel returns the name of the channel.
func (w *Watch) Channel() string { return w.channel }

// Changed holds a token when the Notices have changed.
func (w *Watch) Changed() <-chan struct{} { return w.changed }

// Notices returns what w has heard.
func (w *Watch) Notices() Notices {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.notices()
}

// Clear forgets all but the subscriptions. Call it before the lease is read.
func (w *Watch) Clear() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.nodes {
		w.nodes[i] &= subscribed
	}
	w.mayHaveMissed = false
}

func (w *Watch) notices() Notices {
	majority := quorum.Of(len(w.nodes))
	return Notices{
		Subscribed:     w.count(subscribed) >= majority,
		MayHaveMissed:  w.mayHaveMissed,
		ReleasedOnSome: w.count(released) > 0,
		Released:       w.count(released) >= majority,
		Replaced:       w.count(replaced) >= majority,
	}
}

func (w *Watch) count(what notice) (nodes int) {
	for _, n := range w.nodes {
		if n&what != 0 {
			nodes++
		}
	}
	return nodes
}

func (w *Watch) onRelease(node int)      { w.update(node, released, 0) }
func (w *Watch) onReplaced(node int)     { w.update(node, replaced, 0) }
func (w *Watch) onSubscribed(node int)   { w.update(node, subscribed, 0) }
func (w *Watch) onDisconnected(node int) { w.update(node, 0, subscribed) }

func (w *Watch) update(node int, add, remove notice) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.notices()
	w.nodes[node] = w.nodes[node]&^remove | add
	now := w.notices()
	if now == before {
		return
	}
	w.mayHaveMissed = w.mayHaveMissed || now.Subscribed && !before.Subscribed
	if w.onChange != nil {
		w.onChange(w.notices())
	} else {
		signal(w.changed)
	}
}
