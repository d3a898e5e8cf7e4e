//go:build long && !gate

package shards

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// Ten members come at once; then one leaves, and another one comes. With two free cores each takes less than 3 RetryPeriods.
func TestAThousandShardsSettleOnTenMembers(t *testing.T) {
	const n = manyShards
	server, name := redistest.Start(t), redistest.Key(t)
	type process struct {
		*Member
		leave func()
	}
	var processes []process
	join := func() {
		rdb := redis.NewClient(&redis.Options{Addr: server.Addr()})
		manager, err := redlock.NewSingle(rdb, redlock.Config{OperationTimeout: redistest.OperationTimeout})
		if err != nil {
			t.Fatal(err)
		}
		m, err := New(Config{
			Manager: manager, Name: name, Shards: n, Identity: fmt.Sprint("member-", len(processes)),
			Work: func(ctx context.Context, _ int) error { <-ctx.Done(); return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() {
			if err := m.Run(ctx); err != nil {
				t.Errorf("Run returned %v", err)
			}
		})
		leave := sync.OnceFunc(func() {
			cancel()
			running.Wait()
			_ = manager.Close()
			_ = rdb.Close()
		})
		t.Cleanup(leave)
		processes = append(processes, process{m, leave})
	}
	settles := func(what string) {
		t.Helper()
		begin := time.Now()
		for end := begin.Add(3 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
			total, least, most := 0, n, 0
			for _, p := range processes {
				owned := len(p.Assignment().Owned)
				total, least, most = total+owned, min(least, owned), max(most, owned)
			}
			if total == n && most-least <= 1 {
				t.Logf("%s: settled after %v", what, time.Since(begin).Round(time.Millisecond))
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%s: after 3 minutes %d of %d shards are led, %d to %d by each member", what, total, n, least, most)
			}
		}
	}
	for range 10 {
		join()
	}
	settles("ten members come")
	processes[0].leave()
	processes = processes[1:]
	settles("one leaves")
	join()
	settles("one comes")
}
