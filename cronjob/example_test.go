package cronjob_test

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
)

// runReplica is what each of your processes does. It returns when ctx has ended and its runs have returned.
func runReplica(ctx context.Context, addr string, job cronjob.Job) error {
	leases, err := connect.To(addr)
	if err != nil {
		return err
	}
	defer leases.Close()
	scheduler, err := cronjob.New(cronjob.Config{Manager: leases.Manager, Namespace: "billing"}, job)
	if err != nil {
		return err
	}
	return scheduler.Run(ctx)
}

// Three replicas have the same job, and only one of them runs each tick.
func Example() {
	server, err := miniredis.Run() // stands in for your Redis
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	ctx, stop := context.WithCancel(context.Background())

	ticks := make(chan time.Time)
	job := cronjob.Job{
		Name:     "invoices",
		Schedule: cronjob.Every(time.Second), // or a cron expression: see Parse
		Run: func(_ context.Context, scheduled time.Time, fence uint64) error {
			// A real job sends fence with every write, so that its database can reject an earlier run.
			select {
			case ticks <- scheduled:
			case <-ctx.Done():
			}
			return nil
		},
	}
	var replicas sync.WaitGroup
	for range 3 {
		replicas.Go(func() {
			if err := runReplica(ctx, server.Addr(), job); err != nil {
				log.Fatal(err)
			}
		})
	}

	first, second := <-ticks, <-ticks
	fmt.Println("the second run is for a later tick:", second.After(first))
	stop() // as a signal would
	replicas.Wait()
	// Output: the second run is for a later tick: true
}
