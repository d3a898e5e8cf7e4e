package redlockcron

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/robfig/cron/v3"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// counting starts a Cron whose job counts its runs.
func counting(t *testing.T, l *Leases, s cron.Schedule, n *atomic.Int32) (stop func()) {
	c := cron.New()
	c.Schedule(s, l.Job(t.Context(), "job", func(context.Context, uint64) error { n.Add(1); return nil }))
	c.Start()
	return func() { <-c.Stop().Done() }
}

func TestTenTicksAreTenRunsAndAStopTakesNoTime(t *testing.T) {
	const interval = 15 * time.Minute
	every := func(time.Duration) cron.Schedule { return cron.Every(interval) }
	for name, c := range map[string]struct {
		schedule       func(i time.Duration) cron.Schedule
		apart, minHold time.Duration
	}{
		"clocks a second apart": {schedule: func(i time.Duration) cron.Schedule { return schedule{interval, i * time.Second} }},
		"late schedulers":       {schedule: func(i time.Duration) cron.Schedule { return schedule{interval, i * 80 * time.Second} }},
		"different starts":      {every, 4 * time.Minute, 0},
		"long MinHold":          {every, 4 * time.Minute, 14 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, client := bubble.Redis(t)
			time.Sleep(5 * time.Minute)
			end := time.Now().Add(10*interval + 9*time.Minute)
			var n atomic.Int32
			var stops []func()
			for i := range time.Duration(3) {
				l, _ := leases(t, client(), func(cfg *Config) { cfg.MinHold = c.minHold })
				stops = append(stops, counting(t, l, c.schedule(i), &n))
				time.Sleep(c.apart)
			}
			time.Sleep(time.Until(end))
			for _, stop := range stops {
				stop()
			}
			if n.Load() != 10 || time.Since(end) > 0 {
				t.Errorf("%s: %d runs, and the stop took %v", name, n.Load(), time.Since(end))
			}
		})
	}
}

func TestTickRunsAfterAStallOfRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		link := bubble.NewLink(server)
		var n atomic.Int32
		for range 3 {
			l, _ := leases(t, link.Client(t))
			defer counting(t, l, cron.Every(time.Minute), &n)()
		}
		time.Sleep(2*time.Minute - time.Millisecond)
		link.Hold(bubble.ToServer)
		time.Sleep(time.Second)
		link.Release(bubble.ToServer)
		if time.Sleep(50 * time.Second); n.Load() != 2 {
			t.Errorf("%d runs in 2 ticks", n.Load())
		}
	})
}

func TestJobsRunAfterTheServerHasClosedIdleTLSConnections(t *testing.T) {
	s := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), TLSConfig: s.TLS()})
	defer client.Close()
	l, log := leases(t, client)
	var n atomic.Int32
	for tick := range 6 {
		var jobs sync.WaitGroup
		for job := range 5 { // with new names, so that the test need not wait for an interval
			jobs.Go(l.Job(t.Context(), fmt.Sprint(tick, job), func(context.Context, uint64) error { n.Add(1); return nil }).Run)
		}
		jobs.Wait()
		s.Client().ClientKillByFilter(t.Context(), "TYPE", "normal")
	}
	if n.Load() != 30 {
		t.Errorf("%d of 30 runs: %q", n.Load(), log.lines)
	}
}

func TestUserWithoutTheRecordStillHasMinHold(t *testing.T) {
	s := redistest.Start(t, redistest.WithArgs("--user", "old", "on", "nopass", "~*:lease", "~*:fence", "+@all"))
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), Username: "old", Password: "any"})
	defer client.Close()
	n := 0
	for _, want := range [][]string{nil, {"info skipped"}} {
		l, log := leases(t, client, func(c *Config) { c.MinHold = time.Hour })
		l.Job(t.Context(), "job", func(context.Context, uint64) error { n++; return nil }).Run()
		log.check(t, want...)
	}
	if n != 1 {
		t.Errorf("%d runs", n)
	}
}
