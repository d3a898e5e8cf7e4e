package leftover

import (
	"net"
	"os"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestUsageAgreesWithTheServer(t *testing.T) {
	const connections, goroutines = 13, 7
	s, tenant := redistest.Start(t), NewTenant()
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), PoolSize: connections})
	tenant.Watch(client)
	for range connections {
		must.Succeed(t, client.Conn().Ping(t.Context()).Err())
	}
	var started sync.WaitGroup
	t.Cleanup(started.Wait)
	for range goroutines {
		tenant.Run(func() { started.Go(func() { <-t.Context().Done() }) })
	}
	wait.For(t, "the goroutines are counted", func() bool { return tenant.Usage().Goroutines == goroutines })

	want := "13 connections to " + s.Addr() + ", want at most 12"
	if err := OneElection.Excess(tenant.Usage()); err == nil || err.Error() != want {
		t.Errorf("the excess is %v, want %s", err, want)
	}
	_, port, _ := net.SplitHostPort(s.Addr())
	wait.For(t, "the process and the server count the same connections", func() bool {
		return s.Stat("connected_clients") == OfProcess(os.Getpid()).Connections[":"+port]
	})
	must.Succeed(t, client.Close())
	if n := tenant.Usage().Files; n != 0 {
		t.Errorf("%d sockets count after Close", n)
	}
}

func TestFilesAndGoroutinesHaveLimits(t *testing.T) {
	const want = "3 other open files, want at most 2\n5 goroutines, want at most 4"
	u := Usage{Files: 4, Goroutines: 5, Connections: map[string]int{"redis": 1}}
	if err := (Bounds{Connections: 1, OtherFiles: 2, Goroutines: 4}).Excess(u); err == nil || err.Error() != want {
		t.Errorf("the excess is %v", err)
	}
}
