package redlock

import "sync"

// turn lets one goroutine at a time acquire on a handle. It has a channel only while another goroutine wants it, which is rare.
type turn struct {
	mu      sync.Mutex
	isTaken bool
	left    chan struct{}
}

// take returns nil if the caller has the turn. Otherwise it returns a channel that is closed when it is time to try again.
func (t *turn) take() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isTaken {
		t.isTaken = true
		return nil
	}
	if t.left == nil {
		t.left = make(chan struct{})
	}
	return t.left
}

func (t *turn) leave() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.left != nil {
		close(t.left)
	}
	t.isTaken, t.left = false, nil
}
