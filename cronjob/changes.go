package cronjob

import (
	"context"
	"sync"
)

// changes queues the names of jobs for Config.OnChange, so that a slow callback delays no run. A nil *changes drops the names.
type changes struct {
	onChange func(ctx context.Context, job string)
	added    chan struct{}

	mu    sync.Mutex
	names map[string]struct{}
}

func newChanges(onChange func(context.Context, string)) *changes {
	if onChange == nil {
		return nil
	}
	return &changes{onChange: onChange, added: make(chan struct{}, 1), names: make(map[string]struct{})}
}

func (c *changes) add(job string) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names[job] = struct{}{}
	signal(c.added)
}

// deliver calls OnChange until ctx ends.
func (c *changes) deliver(ctx context.Context) {
	for c != nil {
		select {
		case <-c.added:
		case <-ctx.Done():
			return
		}
		for job := range c.take() {
			if ctx.Err() == nil {
				c.onChange(ctx, job)
			}
		}
	}
}

func (c *changes) take() map[string]struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := c.names
	c.names = make(map[string]struct{})
	return names
}

// signal wakes the receiver of c without blocking. The channel must have a buffer of one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
