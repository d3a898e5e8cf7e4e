package redlock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Do runs fn while it holds the lease at key. It waits for the lease like [Lock.Lock], renews it every third of its TTL unless
// WithAutoRenew is given, and releases it when fn returns or panics. A deadline on ctx also applies to fn, so use [WithMaxWait] to limit
// only the wait.
//
// fn's context is cancelled with cause ErrLockLost when the lease is lost, and carries the fencing token: see FencingTokenFrom. Do returns
// fn's error, joined with ErrLockLost if the lease was lost meanwhile. If the lease is not acquired, fn does not run, and Do returns Lock's
// error. Unlike [Lock.Unlock], Do does not wait for the release on a node that is much farther away than the majority.
//
// Do is not reentrant. With fn's context, another Do or Lock for the same key returns ErrAlreadyHeld immediately. With a context that has a
// different cancellation, the call waits, because it may be in a goroutine that outlives fn. After half a TTL it logs a warning: see
// Config.Logger.
func (m *Manager) Do(ctx context.Context, key string, fn func(ctx context.Context) error, opts ...LockOption) (err error) {
	if fn == nil {
		return invalid("fn", "nil", "there is nothing to do")
	}
	l := m.NewLock(key, opts...)
	if !l.opts.autoRenew {
		l.opts.autoRenew, l.opts.renewEvery = true, l.opts.expiry/3
		if l.invalid == nil {
			l.invalid = m.checkOptions(key, &l.opts)
		}
	}
	if err := l.Lock(ctx); err != nil {
		return err
	}
	defer func() {
		wasHeld := l.Held()
		released := l.unlock(ctx, nil, nearNodes)
		var failure *QuorumError
		isGone := errors.As(released, &failure) && failure.Gone()
		if !wasHeld || isGone { // Any other failure of the release is not an error of the work.
			err = errors.Join(err, released)
		}
	}()
	work, cancel := l.Context(ctx)
	defer cancel()
	c := &call{lock: l, began: time.Now(), done: work.Done(), outer: enclosingCall(ctx)}
	m.calls.add(c)
	defer m.calls.remove(c)
	return fn(context.WithValue(work, callKey{}, c))
}

// FencingTokenFrom returns the fencing token of the lease under which Manager.Do runs a function, from that function's context. It reports
// false for any other context, and without fencing.
func FencingTokenFrom(ctx context.Context) (token uint64, ok bool) {
	if c, isInDo := ctx.Value(callKey{}).(*call); isInDo {
		token = c.lock.FencingToken()
	}
	return token, token != 0
}

// call is a Do whose function runs.
type call struct {
	lock  *Lock
	began time.Time
	done  <-chan struct{} // done is the Done channel of the function's context.
	outer *call           // outer is the enclosingCall of the context that was passed to Do.
}

type callKey struct{}

// enclosingCall returns the call whose end is known to end ctx, or nil. A context with a cancellation of its own does not show whether
// it also has that of its parent.
func enclosingCall(ctx context.Context) *call {
	if c, isInDo := ctx.Value(callKey{}).(*call); isInDo && c.done == ctx.Done() {
		return c
	}
	return nil
}

// isNestedIn reports whether a Do holds the key of l, and ends ctx before it releases the key. A wait could then never succeed.
func (l *Lock) isNestedIn(ctx context.Context) bool {
	for c := enclosingCall(ctx); c != nil; c = c.outer {
		if c.lock.m == l.m && c.lock.key == l.key {
			return true
		}
	}
	return false
}

var errNested = fmt.Errorf("%w: the call is inside a Do for the same key, and locks are not reentrant", ErrAlreadyHeld)

// calls has the calls of a Manager by key. It is safe for concurrent use.
type calls struct {
	mu    sync.Mutex
	byKey map[string]*call
}

func (cs *calls) add(c *call) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byKey == nil {
		cs.byKey = make(map[string]*call)
	}
	cs.byKey[c.lock.key] = c
}

func (cs *calls) remove(c *call) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byKey[c.lock.key] == c { // After a loss, the next call may have begun.
		delete(cs.byKey, c.lock.key)
	}
}

func (cs *calls) find(key string) *call {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.byKey[key]
}
