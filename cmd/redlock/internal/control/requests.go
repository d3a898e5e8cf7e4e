package control

import (
	"context"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// Suspend makes the job skip its ticks.
func Suspend(ctx context.Context, t target) (string, error) {
	if err := t.checkObeys(ctx); err != nil {
		return "", err
	}
	if err := t.send(ctx, runs.Suspend); err != nil {
		return "", fmt.Errorf("cannot suspend %s: %w", t.name, err)
	}
	switch {
	case t.control.Suspension.IsOn:
		return "is suspended already", nil
	case t.last.Suspend:
		return "is suspended already by its program, and now also until redlock resume", nil
	case t.isRunning():
		return "is suspended; the run on " + t.last.Identity + " ends normally", nil
	default:
		return "is suspended", nil
	}
}

// Resume ends a suspension.
func Resume(ctx context.Context, t target) (string, error) {
	wasSuspended := t.control.Suspension.IsOn
	if !wasSuspended { // A suspension can always be ended, even if Redis has lost the last run.
		if err := t.checkIsJob(ctx); err != nil {
			return "", err
		}
	}
	if err := t.send(ctx, runs.Resume); err != nil {
		return "", fmt.Errorf("cannot resume %s: %w", t.name, err)
	}
	switch {
	case t.last.Suspend:
		return "stays suspended, because its program sets Job.Suspend: change it there", nil
	case wasSuspended:
		return "is resumed, and goes on with its next tick", nil
	default:
		return "is not suspended", nil
	}
}

// Trigger asks for a run between two ticks.
func Trigger(ctx context.Context, t target) (string, error) {
	if err := t.checkObeys(ctx); err != nil {
		return "", err
	}
	if err := t.send(ctx, runs.Trigger); err != nil {
		return "", fmt.Errorf("cannot trigger %s: %w", t.name, err)
	}
	switch {
	case t.last.Awaits(t.control):
		return "is triggered already; both triggers give one run", nil
	case t.isRunning():
		return "is triggered, and waits for the run in progress on " + t.last.Identity, nil
	default:
		return "is triggered", nil
	}
}
