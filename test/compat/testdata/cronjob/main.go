// This program runs a job of package cronjob, written against the released API. It prints the start and the end of each run, and
// stops when its standard input ends. Its arguments are the URL of Redis and its identity.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cronjob"
	"github.com/ndyakov/go-redlock/redlock"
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
	scheduler, err := cronjob.New(cronjob.Config{Manager: manager, Namespace: "my-namespace", Identity: identity}, cronjob.Job{
		Name: "my-job", Schedule: cronjob.Every(200 * time.Millisecond),
		Run: func(_ context.Context, tick time.Time, fence uint64) error {
			fmt.Println("start", identity, 0, fence, tick.UnixMilli())
			time.Sleep(20 * time.Millisecond)
			fmt.Println("end", identity, 0, fence)
			return nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := scheduler.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
