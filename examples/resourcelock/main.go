// Command resourcelock runs client-go's elector with Redis in the place of a Lease. It needs no cluster. Start it twice and stop the
// first: the second leads when the lease has expired.
package main

import (
	"context"
	"log"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/resourcelock"
)

func main() {
	leases, err := connect.To("localhost:6379")
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()

	lock, err := resourcelock.New(resourcelock.Config{Manager: leases.Manager, Name: "hello"})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := lock.Context(context.Background()) // It ends as soon as the lease is lost.
	defer cancel()

	// ReleaseOnCancel is off, because client-go would release the lease before the work has stopped.
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				epoch, _ := election.EpochFrom(ctx)
				log.Printf("leading with epoch %d", epoch) // Work here, and send the epoch with each write.
			},
			OnStoppedLeading: func() { log.Fatal("stopped leading") }, // The exit ends all work.
		},
	})
}
