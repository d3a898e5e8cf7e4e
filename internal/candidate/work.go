package candidate

import (
	"context"
	"errors"
	"sync"
	"time"
)

// work is the state of what the program does in a term: it runs, it is told to stop, and it returns. The zero value has not begun.
// Jobs leave it so, because they run in a RunContext.
type work struct {
	// ctx is the context of the work. It ends when the work is told to stop.
	ctx    context.Context
	cancel context.CancelCauseFunc

	// returned ends when the work has returned.
	returned     context.Context
	markReturned context.CancelFunc

	// unhealthy ends when the health check has failed too often.
	unhealthy context.Context

	mu      sync.Mutex
	told    stopState
	overdue *time.Timer // The timer logs work that does not return.
	remedy  string      // The timer adds this advice to its line. It may be empty.
	endedAt time.Time   // The term has ended at this time. After a loss the work may still run.

	// isInCallback says that OnStoppedLeading runs, which counts as work.
	isInCallback bool
}

// stopState says when and how the work was told to stop.
type stopState struct {
	at         time.Time
	wasUnable  bool // CanWork was failing at that time.
	isStepDown bool // A step-down counts even if the work had been told to stop before.
}

func (w *work) begin(parent, unhealthy context.Context) {
	w.ctx, w.cancel = context.WithCancelCause(parent)
	w.returned, w.markReturned = context.WithCancel(context.Background())
	w.unhealthy = unhealthy
}

// stop cancels the work. If its term has not ended after timeout, onOverdue is called.
func (w *work) stop(cause error, isUnable bool, timeout time.Duration, onOverdue func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.Is(cause, ErrSteppedDown) && !errors.Is(cause, ErrStopping) { // ErrStopping may wrap the cause of an outer election.
		w.told.isStepDown = true
	}
	w.cancel(cause)
	if w.told.at.IsZero() && w.endedAt.IsZero() {
		w.told.at, w.told.wasUnable = time.Now(), isUnable
		w.overdue = time.AfterFunc(timeout, onOverdue)
	}
}

func (w *work) cause() error {
	if w.ctx == nil {
		return nil
	}
	return context.Cause(w.ctx)
}

func (w *work) stopState() stopState {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.told
}

func (w *work) endTerm() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endedAt = time.Now()
	if w.overdue != nil {
		w.overdue.Stop()
	}
}

func (w *work) hasTermEnded() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.endedAt.IsZero()
}

func (w *work) setRemedy(remedy string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.remedy = remedy
}

func (w *work) currentRemedy() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.remedy
}

func (w *work) setInCallback(isInCallback bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isInCallback = isInCallback
}

// lingering returns the callback that still runs, and the times since the work was told to stop and since the end of its term. All are
// zero if no callback runs.
func (w *work) lingering() (callback string, sinceTold, sinceEnd time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.returned.Err() == nil:
		callback = "OnStartedLeading"
	case w.isInCallback:
		callback = "OnStoppedLeading"
	default:
		return "", 0, 0
	}
	return callback, since(w.told.at), since(w.endedAt)
}

func since(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}
