// Package control suspends, resumes, triggers, stops and forgets a job, and says what has happened.
package control

import (
	"context"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// Request is one of the functions Suspend, Resume, Trigger, Stop and Forget.
type Request func(context.Context, target) (outcome string, err error)

// Send sends the request to a job. The outcome is the rest of a sentence that begins with the job name.
func (request Request) Send(ctx context.Context, m *redlock.Manager, n scan.Name) (outcome string, err error) {
	t := target{namespace: n.Namespace, name: n.Name, keys: n.Keys(), manager: m}
	if err := t.read(ctx); err != nil {
		return "", err
	}
	return request(ctx, t)
}

// target is the name that a request is for, with what Redis has under it before the request.
type target struct {
	namespace, name string
	keys            candidate.Keys
	manager         *redlock.Manager

	// read sets the fields below.
	holder  candidate.Holder
	record  runs.LastRun // record is the last run as Redis stores it.
	last    runs.LastRun // last is record with the runs.Preview applied.
	control runs.Control

	isRedlockRun bool // The holder is redlock run.
}

func (t *target) read(ctx context.Context) error {
	m := t.manager
	t.holder, _ = candidate.Read(ctx, m, t.keys) // The holder only makes the answer more precise, so an error does not matter.
	s, err := runs.ReadState(ctx, m, t.keys)
	t.record, t.last, t.control = s.Record, s.Shown(), s.Requests()
	t.isRedlockRun = job.IsRedlockRun(ctx, m, t.keys, t.holder, t.last)
	if candidate.IsNoPermission(err) {
		return fmt.Errorf("cannot read %s: the Redis user needs ~%s*: %w", t.name, t.keys.ControlLock, err)
	}
	return err
}

func (t target) send(ctx context.Context, request runs.Request) error {
	return request.Send(ctx, t.manager, t.keys, time.Time{})
}

// isSurelyRedlockRun leaves out the releases before format 6. After epoch --raise, their runs cannot
// be told from those of gocron or robfig/cron.
func (t target) isSurelyRedlockRun() bool { return t.isRedlockRun && t.holder.Ranked }

func (t target) isRunning() bool {
	return t.last.Outcome == runs.Running && t.holder.Held() && t.holder.Epoch == t.last.Fence
}

// checkIsJob refuses an election, and a name that Redis does not know.
func (t target) checkIsJob(ctx context.Context) error {
	if !t.last.IsEmpty() {
		return nil
	}
	kind, _ := job.KindOf(ctx, t.manager, t.keys) // After an error, the name is refused as unknown.
	if kind&scan.Election != 0 {
		return fmt.Errorf("%s is an election, not a job: redlock step-down ends its leader's term", t.name)
	}
	return fmt.Errorf("no job %q is known in the namespace %q: redlock status -A lists all", t.name, t.namespace)
}

// checkObeys refuses everything that would ignore a request in silence.
func (t target) checkObeys(ctx context.Context) error {
	if err := t.checkIsJob(ctx); err != nil || t.last.IsScheduled() {
		return err
	}
	if t.last.ExitCode != nil || t.isSurelyRedlockRun() {
		return fmt.Errorf("%s is a job of redlock run --once, which does not accept requests: change its crontab, or start it by hand", t.name)
	}
	return fmt.Errorf("%s does not accept requests, because robfig/cron, gocron or an earlier release runs it: use its own scheduler, "+
		"or move it to package cronjob of this release", t.name)
}
