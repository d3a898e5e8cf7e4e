package resourcelock_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// addrVariable makes the test binary a leader that uses the Redis at this address.
const addrVariable = "RESOURCELOCK_TEST_REDIS"

const stopLease = 3 * time.Second

// leaderProcess leads until it is killed. It prints "started" with the epoch, "cancelled" when the context of its work is
// cancelled, and after a pause "resumed" with the epoch that it reads first.
func leaderProcess(addr string) {
	m, err := redlock.NewSingle(redis.NewClient(&redis.Options{Addr: addr}), redlock.Config{OperationTimeout: redistest.OperationTimeout})
	if err != nil {
		panic(err)
	}
	lock, err := resourcelock.New(resourcelock.Config{Manager: m, Namespace: "ns", Name: "stop"})
	if err != nil {
		panic(err)
	}
	le, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: stopLease, RenewDeadline: stopLease * 2 / 3, RetryPeriod: stopLease / 8,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				fmt.Println("started", lock.Epoch())
				<-ctx.Done()
				fmt.Println("cancelled")
			},
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		panic(err)
	}
	ctx, _ := lock.Context(context.Background())
	last := time.Now()
	go le.Run(ctx)
	for ; ; time.Sleep(time.Millisecond) {
		now := time.Now() // once in each round, so that no pause falls between two rounds
		if now.Sub(last) > stopLease {
			fmt.Println("resumed", lock.Epoch())
		}
		last = now
	}
}

// The process is paused for two LeaseDurations, and another one leads under a higher epoch. The first one also cancels its work.
func TestPausedProcessLearnsOfTheLossFromItsFirstCall(t *testing.T) {
	t.Parallel()
	addr := redistest.Start(t).Addr()
	child, lines := process.StartSelf(t, addrVariable+"="+addr)
	await := func(want string) {
		t.Helper()
		for lines.Scan() {
			if line := lines.Text(); line == want {
				return
			} else if strings.HasPrefix(line, strings.Fields(want)[0]) {
				t.Fatalf("it says %q, want %q", line, want)
			}
		}
		t.Fatalf("it never said %q", want)
	}

	await("started 1")
	if err := child.Stop(); err != nil {
		t.Fatal(err)
	}
	stopped := time.Now()
	next := newLock(t, realManager(t, addr), "stop", "next")
	wait.ForSuccess(t, "another candidate leads", func() error { return next.Create(t.Context(), recordOf(next, time.Minute)) })
	if e := next.Epoch(); e != 2 {
		t.Errorf("the next epoch is %d", e)
	}
	time.Sleep(2*stopLease - time.Since(stopped))
	if err := child.Continue(); err != nil {
		t.Fatal(err)
	}
	resumed, cancelled := false, false
	for !resumed || !cancelled {
		if !lines.Scan() {
			t.Fatalf("resumed: %v, cancelled: %v", resumed, cancelled)
		}
		switch line := lines.Text(); line {
		case "resumed 0":
			resumed = true
		case "cancelled":
			cancelled = true
		default:
			t.Fatalf("it says %q", line)
		}
	}
	if !strings.Contains(get(t, next).HolderIdentity, "next") {
		t.Errorf("the lease is %q's", get(t, next).HolderIdentity)
	}
}
