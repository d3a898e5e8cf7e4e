// Command resourcelock runs client-go's elector with Redis in the place of a Lease. It needs no cluster. Start it twice, and press
// Ctrl-C in the first: it stops its work, and then the second leads.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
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

	lock, err := resourcelock.New(resourcelock.Config{Manager: leases.Manager, Name: "hello", QuorumFencing: true, FastHandover: true})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := lock.Context(context.Background()) // It ends as soon as the lease is lost.
	defer cancel()

	// At Ctrl-C, a follower cancels its elector at once. A leader first stops its work, because the cancellation releases the lease.
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	keepElector := context.AfterFunc(interrupted, cancel)

	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				if !keepElector() {
					return
				}
				defer cancel()
				epoch, _ := election.EpochFrom(ctx)
				log.Printf("leading with epoch %d", epoch) // Work here, and send the epoch with each write.
				select {
				case <-ctx.Done():
				case <-interrupted.Done():
				}
				log.Print("the work has stopped")
			},
			OnStoppedLeading: func() {
				if interrupted.Err() == nil {
					log.Fatal("stopped leading") // The exit ends all work.
				}
				log.Print("left the election")
				os.Exit(0)
			},
		},
	})
}
