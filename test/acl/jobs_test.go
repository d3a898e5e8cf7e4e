package acl

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestUserOfJobs(t *testing.T) {
	s := newServer(t, slices.Concat(documented(t), rulesOf(t, 4)))
	jobs, err := cronjob.New(cronjob.Config{Manager: s.manager(t), Namespace: namespace},
		cronjob.Job{Name: "my-job", Schedule: cronjob.Every(time.Hour), Run: func(context.Context, time.Time, uint64) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	goRun(t, func(ctx context.Context) { _ = jobs.Run(ctx) })
	awaitStatus := func(err error, is func(cronjob.Status) bool) {
		t.Helper()
		var status cronjob.Status
		for end := time.Now().Add(wait.Timeout); err == nil && time.Now().Before(end); time.Sleep(time.Millisecond) {
			if status, err = jobs.Status(t.Context(), "my-job"); err == nil && is(status) {
				return
			}
		}
		t.Fatalf("the status is %+v: %v", status, err)
	}
	awaitStatus(nil, func(s cronjob.Status) bool { return !s.NextTick.IsZero() })
	awaitStatus(jobs.Suspend(t.Context(), "my-job"), func(s cronjob.Status) bool { return s.Suspended })
	for runs := 1; runs <= 2; runs++ {
		awaitStatus(jobs.Trigger(t.Context(), "my-job"), func(s cronjob.Status) bool { return len(s.Runs) == runs && !s.Running })
	}
	awaitStatus(errors.Join(jobs.Resume(t.Context(), "my-job"), jobs.Forget(t.Context(), "my-job")), func(cronjob.Status) bool {
		return len(s.admin.Keys(t.Context(), "*").Val()) == 3
	})
	if refused := s.refused(t); len(refused) > 0 {
		t.Errorf("the user was refused %q", refused)
	}
}
