//go:build long

package cronjob

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// The times are a fifth of the defaults, for a job of every minute.
func TestTickIsOnTimeAndTriggersAreHeardAfterARestartOfADurableRedis(t *testing.T) {
	t.Parallel()
	const leaseDuration, interval = 6 * time.Second, 12 * time.Second
	server := redistest.Start(t, redistest.WithAOF())
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer client.Close()
	m, err := redlock.NewSingle(client, redlock.Config{OperationTimeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	lateness := make(chan time.Duration, 10)
	s, err := New(Config{Manager: m, LeaseDuration: leaseDuration}, Job{
		Name: "job", Schedule: Every(interval),
		Run: func(_ context.Context, tick time.Time, _ uint64) error {
			lateness <- time.Since(tick)
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithTimeout(t.Context(), 5*interval)
	defer stop()
	running.Go(func() { _ = s.Run(ctx) })
	wantRunWithoutDelay := func(what string) {
		t.Helper()
		select {
		case late := <-lateness:
			if late > leaseDuration/2 {
				t.Errorf("%s is %v late", what, late)
			}
		case <-ctx.Done():
			t.Fatalf("%s has not run", what)
		}
	}

	wantRunWithoutDelay("the first tick")
	time.Sleep(time.Second)
	server.Restart()
	wantRunWithoutDelay("the tick after the restart")
	if err := s.Trigger(ctx, "job"); err != nil {
		t.Fatal(err)
	}
	wantRunWithoutDelay("the triggered run")
	if status, err := s.Status(ctx, "job"); err != nil || len(status.Runs) != 3 || !status.LastTick.Before(status.NextTick.Add(-interval/2)) {
		t.Errorf("the status is %+v: %v", status, err)
	}
}
