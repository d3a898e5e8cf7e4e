package redlockgocron

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

func TestLockerSurvivesAStallAndLogsEachTickThatRedisRefuses(t *testing.T) {
	var logged strings.Builder
	log.SetOutput(&logged) // where slog writes
	defer log.SetOutput(os.Stderr)
	var n atomic.Int32
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		l := locker(t, manager(t, link.Client(t)))
		defer schedule(t, time.Minute, time.Minute, "job", func(context.Context) error { n.Add(1); return nil }, gocron.WithDistributedLocker(l))()
		link.Hold(bubble.ToServer)
		time.Sleep(time.Minute + time.Second)
		link.Release(bubble.ToServer)
		time.Sleep(50 * time.Second)
		server.SetError("OOM command not allowed when used memory > 'maxmemory'")
		time.Sleep(5 * time.Minute)
	})
	if n.Load() != 1 || strings.Count(logged.String(), "ERROR Job does not run") != 5 || !strings.Contains(logged.String(), "OOM") {
		t.Errorf("%d runs, and the log has:\n%s", n.Load(), &logged)
	}
}

func TestElectorRunsAJobThatStartsImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		link.Delay(bubble.Both, time.Millisecond)
		var n atomic.Int32
		for range 30 {
			e, leave := runCandidate(t, manager(t, link.Client(t)))
			s, _ := gocron.NewScheduler(gocron.WithDistributedElector(e))
			task := gocron.NewTask(e.Task(func(context.Context, uint64) error { n.Add(1); return nil }))
			_, err := s.NewJob(gocron.DurationJob(24*time.Hour), task, gocron.WithStartAt(gocron.WithStartImmediately()))
			s.Start()
			time.Sleep(time.Second)
			if err := errors.Join(err, s.Shutdown()); err != nil {
				t.Error(err)
			}
			leave()
		}
		if n.Load() != 30 {
			t.Errorf("it ran after %d of 30 starts", n.Load())
		}
	})
}
