package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// Forget deletes the last run, the history and the requests of the job.
func Forget(ctx context.Context, t target) (string, error) {
	if err := t.checkIsJob(ctx); err != nil {
		return "", err
	}
	settings := runs.Settings{
		Manager: t.manager, Namespace: t.namespace, Identity: candidate.DefaultJobIdentity(), Expiry: candidate.DefaultJobLeaseDuration,
		// The job may count in the other key, and job.IsForgotten needs a token above both.
		FenceFloor: func(ctx context.Context, _ string) (uint64, error) { return t.keys.LastEpoch(ctx, t.manager) },
	}
	switch err := settings.NewJob(t.name, logr.Discard()).Forget(ctx); {
	case errors.Is(err, runs.ErrRunning):
		return "", fmt.Errorf("cannot forget %s: %s", t.name, t.explainBusyLease(ctx))
	case candidate.IsNoPermission(err):
		return "", fmt.Errorf("cannot forget %s: the Redis user needs ~%s*, and the commands of a job: %w", t.name, t.keys.ControlLock, err)
	case err != nil:
		return "", fmt.Errorf("cannot forget %s: %w", t.name, err)
	default:
		return "is forgotten; a replica or a crontab that still has it creates it again", nil
	}
}

// explainBusyLease says why the lease of the job was refused, and what to do.
func (t target) explainBusyLease(ctx context.Context) string {
	if now := t; now.read(ctx) == nil { // A run may have begun since t was read.
		t = now
	}
	switch kind, _ := job.KindOf(ctx, t.manager, t.keys); {
	case t.isRunning() && t.isRedlockRun:
		return "it is running on " + t.last.Identity + ": wait until that run has ended, or end it with redlock step-down"
	case t.isRunByAnother():
		return "it is running on " + t.last.Identity + ": wait until that run has ended"
	case t.isRunning():
		return "it is running on " + t.last.Identity + ": use redlock stop, or wait until that run has ended"
	case t.holder.Held() && kind&scan.Election != 0:
		return "it is also an election, which " + t.holder.HolderIdentity + " leads"
	case t.holder.Held():
		return t.holder.HolderIdentity + " still holds its lease: try again shortly"
	default:
		return "a lock delay keeps its lease, because Redis may have lost a run in progress: try again shortly"
	}
}
