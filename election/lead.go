package election

import (
	"context"
	"errors"
	"fmt"
)

// errDone is the cause with which Lead ends its candidature when fn has returned.
var errDone = errors.New("the work is done")

// Lead waits until this process leads, runs fn once, and releases the lease after fn has returned. fn gets the term's context, from which
// EpochFrom returns the epoch. That context is cancelled with ErrLost when the lease is lost. When ctx ends, it is cancelled with
// ErrStopping, and the lease is held until fn has returned.
//
// Lead returns fn's error, joined with ErrLost if the lease was lost before fn returned, and otherwise with ErrSteppedDown if fn had to
// stop because this leader was asked to step down. If ctx ends before fn runs, Lead returns ctx's error, with the text of the last Redis
// error if the election was interrupted.
//
// Without Config.Logger, Lead warns through package slog, as that field describes.
//
// Lead validates cfg as New does. Callbacks.OnStartedLeading must not be set; the other callbacks are optional.
func Lead(ctx context.Context, cfg Config, fn func(ctx context.Context) error) error {
	if fn == nil {
		return errors.New("election: Lead needs a function to run, and fn is nil")
	}
	if cfg.Callbacks.OnStartedLeading != nil {
		return invalid("Callbacks.OnStartedLeading", "set", "Lead runs fn instead")
	}
	if cfg.Callbacks.OnStoppedLeading == nil {
		cfg.Callbacks.OnStoppedLeading = func() {}
	}
	campaign, stop := context.WithCancelCause(ctx)
	defer stop(errDone)
	led, result := false, fmt.Errorf("election %s/%s: the work did not return", cfg.Namespace, cfg.Name)
	var e *Elector
	cfg.Callbacks.OnStartedLeading = func(term context.Context) {
		defer stop(errDone)
		led = true
		result = fn(term)
		switch {
		case !e.IsLeader(): // The lease may also have been lost after fn was told to stop.
			result = errors.Join(result, ErrLost)
		case errors.Is(context.Cause(term), ErrSteppedDown):
			result = errors.Join(result, context.Cause(term))
		}
	}
	cfg.ReleaseOnCancel = true

	e, err := New(cfg)
	if err != nil {
		return err
	}
	switch err := e.Run(campaign); {
	case led:
		return result
	case err != nil:
		return err
	default:
		return e.interrupted(ctx, e.Err())
	}
}

// interrupted returns the error of ctx, with the last cause of the wait if there is one. That is not wrapped, so that errors.Is
// says only why the call returned.
func (e *Elector) interrupted(ctx context.Context, last error) error {
	if last == nil {
		return ctx.Err()
	}
	return fmt.Errorf("election %s: %w; before that: %v", e.lease, ctx.Err(), last)
}
