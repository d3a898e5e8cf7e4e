// This program runs a job of robfig/cron, written against the released API. It prints the start and the end of each run, and stops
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
	"github.com/robfig/cron/v3"

	redlockcron "github.com/ndyakov/go-redlock/integrations/cron"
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
	logger := cron.PrintfLogger(log.Default())
	leases, err := redlockcron.New(redlockcron.Config{Manager: manager, Namespace: "my-namespace", Logger: logger})
	if err != nil {
		log.Fatal(err)
	}
	scheduler := cron.New()
	// A run is not cancelled at the stop, so that it releases its lease.
	scheduler.Schedule(cron.Every(time.Second), leases.Job(context.Background(), "my-job", func(_ context.Context, fence uint64) error {
		fmt.Println("start", identity, 0, fence)
		time.Sleep(20 * time.Millisecond)
		fmt.Println("end", identity, 0, fence)
		return nil
	}))
	scheduler.Start()
	<-ctx.Done()
	<-scheduler.Stop().Done()
}
