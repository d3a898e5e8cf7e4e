package kubelock

import (
	"context"
	"errors"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Context returns the context for one run of an elector, and runs the checks until it ends. Its CancelFunc releases nothing.
func (l *Lock) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := l.newContext(parent, nil)
	stopChecking := l.candidate.StartChecks(ctx)
	return ctx, func() {
		cancel()
		stopChecking()
	}
}

func (l *Lock) BaseContextFrom(parent context.Context) context.Context {
	base, _ := l.newContext(parent, candidate.ErrSteppedDown) // At a step-down the manager stops its Runnables itself, in order.
	return base
}

func (l *Lock) Start(ctx context.Context) error {
	l.recordManager()
	ctx, cancel := l.newContext(ctx, redlock.ErrNotHeld)
	defer cancel()
	defer l.candidate.StartChecks(ctx)()
	<-ctx.Done()
	if cause := context.Cause(ctx); errors.Is(cause, redlock.ErrLockLost) || errors.Is(cause, candidate.ErrSteppedDown) {
		return l.wrap("leading", cause)
	}
	if t := l.candidate.Leading(); t != nil { // The manager stops, and the StopTimeout begins.
		t.Stop(candidate.ErrStopping)
	}
	return nil
}

// recordManager records that the work runs in a manager, which may have begun to lead already.
func (l *Lock) recordManager() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.driver == PlainElector {
		l.driver = plainManager
	}
	if l.term != nil {
		l.term.end.driver = l.driver
	}
}

// workContext is the context of work that belongs to the current term, or to the next.
type workContext struct {
	candidate.Pending
	cancel   context.CancelCauseFunc
	survives error // This cause does not end the context. It may be nil.
}

// newContext returns a copy of parent that cancelContexts ends, for every cause but the one that it survives.
func (l *Lock) newContext(parent context.Context, survives error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.term; t != nil && t.led && !t.held() {
		cancel(candidate.ErrLost)
		return ctx, func() {}
	}
	work := &workContext{Pending: candidate.Pending{Context: ctx}, cancel: cancel, survives: survives}
	if t := l.term; t != nil && t.led {
		work.Begin(t.Term)
	}
	l.contexts[work] = struct{}{}
	return work, func() {
		l.mu.Lock()
		delete(l.contexts, work)
		l.mu.Unlock()
		cancel(context.Canceled)
	}
}

// wouldCancel reports whether this cause would end a context that the program has not ended itself. The caller holds l.mu.
func (l *Lock) wouldCancel(cause error) bool {
	for work := range l.contexts {
		if work.Err() == nil && !errors.Is(cause, work.survives) {
			return true
		}
	}
	return false
}

// cancelContexts ends the work of t. It reports false, and does nothing, unless t is the current term.
func (l *Lock) cancelContexts(t *term, cause error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term != t {
		return false
	}
	l.cancelContextsLocked(cause)
	return true
}

func (l *Lock) cancelContextsLocked(cause error) {
	for work := range l.contexts {
		if !errors.Is(cause, work.survives) {
			work.cancel(cause)
			delete(l.contexts, work)
		}
	}
}
