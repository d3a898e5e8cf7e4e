package shards_test

import (
	"context"
	"fmt"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/shards"
)

// newManager connects to a Redis for the example.
func newManager() (m *redlock.Manager, end func()) {
	server, err := miniredis.Run()
	if err != nil {
		panic(err)
	}
	rdb := redis.NewClient(&redis.Options{Addr: server.Addr()})
	m, err = redlock.NewSingle(rdb)
	if err != nil {
		panic(err)
	}
	return m, func() {
		_ = m.Close()
		_ = rdb.Close()
		server.Close()
	}
}

// The only member of a group leads all shards.
func ExampleRun() {
	manager, end := newManager()
	defer end()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	began := make(chan string)
	result := make(chan error)
	go func() {
		result <- shards.Run(ctx, shards.Config{
			Manager:       manager,
			Namespace:     "payments",
			Name:          "settlement",
			QuorumFencing: true,
			Shards:        3,
			RetryPeriod:   100 * time.Millisecond, // so that the example is quick
			Work: func(ctx context.Context, shard int) error {
				epoch, _ := election.EpochFrom(ctx)
				began <- fmt.Sprintf("leading shard %d under epoch %d", shard, epoch)
				<-ctx.Done()
				return nil
			},
		})
	}()
	for range 3 {
		fmt.Println(<-began)
	}
	stop() // as a signal would
	fmt.Println("Run returned", <-result)
	// Unordered output:
	// leading shard 0 under epoch 1
	// leading shard 1 under epoch 1
	// leading shard 2 under epoch 1
	// Run returned <nil>
}

// All programs that use the same number of shards agree on the shard of a key.
func ExampleFor() {
	for _, account := range []string{"alice", "bob", "carol"} {
		fmt.Println(account, shards.For(account, 64))
	}
	// Output:
	// alice 4
	// bob 12
	// carol 25
}
