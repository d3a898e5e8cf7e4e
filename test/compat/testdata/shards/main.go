// This program is a member of 8 shards, written against the released API. It prints the start and the end of its work, and stops
// when its standard input ends. Its arguments are the URL of Redis and its identity.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/shards"
)

func main() {
	options, err := redis.ParseURL(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	manager, err := redlock.NewSingle(redis.NewClient(options), redlock.Config{OperationTimeout: 2 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()
	identity := os.Args[2]
	err = shards.Run(ctx, shards.Config{
		Manager: manager, Namespace: "my-namespace", Name: "my-controller", Shards: 8, Identity: identity, RetryPeriod: 500 * time.Millisecond,
		Work: func(ctx context.Context, shard int) error {
			epoch, _ := election.EpochFrom(ctx)
			fmt.Println("start", identity, shard, epoch)
			<-ctx.Done()
			fmt.Println("end", identity, shard, epoch)
			return nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
}
