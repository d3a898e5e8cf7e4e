//go:build compat

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLastRunOfAReleaseIsReadWholeAndItsProcessesObeyOrIgnoreRequests(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		if !release.has("cronjob") {
			return
		}
		j := newJournal(t, "redis://"+redistest.Start(t).Addr())
		leave := j.join(release, "cronjob", "old")
		j.awaitRuns(2)
		leave()
		var old struct {
			Tick, Start, End, LastSuccess time.Time
			Fence                         uint64
		}
		_, stored, _ := strings.Cut(j.client().Get(t.Context(), "{"+namespace+"/"+job+"}:last-run").Val(), ":")
		must.Succeed(t, json.Unmarshal([]byte(stored), &old))

		m, err := redlock.NewSingle(j.client(), redlock.Config{OperationTimeout: 2 * time.Second})
		must.Succeed(t, err)
		defer m.Close()
		jobs, err := cronjob.New(cronjob.Config{Manager: m, Namespace: namespace}, cronjob.Job{
			Name: job, Schedule: cronjob.Every(200 * time.Millisecond),
			Run: func(context.Context, time.Time, uint64) error {
				t.Error("the present version runs a suspended job")
				return nil
			},
		})
		must.Succeed(t, err)
		must.Succeed(t, jobs.Suspend(t.Context(), job))
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = jobs.Run(ctx) })
		var s cronjob.Status
		await(t, "the present version has stored the job", func() bool {
			s, err = jobs.Status(t.Context(), job)
			return err == nil && s.Suspended
		})
		stop()
		running.Wait()
		if r := s.Runs[len(s.Runs)-1]; r.Identity != "old" || r.Fence != old.Fence || r.Result != cronjob.Succeeded || !r.Start.Equal(old.Start) ||
			!r.End.Equal(old.End) || !s.LastTick.Equal(old.Tick) || !s.LastSuccess.Equal(old.LastSuccess) {
			t.Errorf("the status is %+v, and the release has stored %s", s, stored)
		}

		j.join(release, "cronjob", "again")
		if release.has("cronjob/control.go") { // earlier releases know no requests, and go on running the ticks
			_, before := j.replay()
			time.Sleep(2 * time.Second) // ten ticks
			if _, runs := j.replay(); len(runs) != len(before) {
				t.Errorf("the release runs a suspended job: %q", runs[len(before):])
			}
			must.Succeed(t, jobs.Resume(t.Context(), job))
		}
		j.awaitRuns(2)
	})
}

func TestReleaseGoesOnAfterACancelledRunAndAfterForget(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release version) {
		if !release.has("cronjob") {
			return
		}
		j := newJournal(t, "redis://"+redistest.Start(t).Addr())
		m, err := redlock.NewSingle(j.client(), redlock.Config{OperationTimeout: 2 * time.Second})
		must.Succeed(t, err)
		defer m.Close()
		began := make(chan struct{})
		jobs, err := cronjob.New(cronjob.Config{Manager: m, Namespace: namespace}, cronjob.Job{
			Name: job, Schedule: cronjob.Every(200 * time.Millisecond),
			Run: func(ctx context.Context, _ time.Time, _ uint64) error {
				close(began)
				<-ctx.Done()
				return ctx.Err()
			},
		})
		must.Succeed(t, err)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = jobs.Run(ctx) })
		<-began
		jobs.Remove(job)
		must.Succeed(t, jobs.Stop(t.Context(), job))
		var s cronjob.Status
		await(t, "the run is cancelled", func() bool {
			s, err = jobs.Status(t.Context(), job)
			return err == nil && s.Runs[0].Result == cronjob.Cancelled
		})
		stop()
		running.Wait()

		leave := j.join(release, "cronjob", "old")
		j.awaitRuns(2)
		leave()
		text, err := os.ReadFile(j.file.Name())
		if must.Succeed(t, err); strings.Contains(string(text), fmt.Sprint(" ", s.LastTick.UnixMilli())) {
			t.Errorf("the release takes the cancelled tick over:\n%s", text)
		}
		must.Succeed(t, jobs.Forget(t.Context(), job))
		j.join(release, "cronjob", "again")
		j.awaitRuns(2) // which also checks that the fencing tokens keep growing
	})
}
