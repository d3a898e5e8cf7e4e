// Command leader works while it leads. Start it twice and stop the first: the second leads within milliseconds.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	leases, err := connect.To("localhost:6379")
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()

	cfg := election.Config{Manager: leases.Manager, Name: "hello"}
	err = election.Lead(ctx, cfg, func(ctx context.Context) error {
		epoch, _ := election.EpochFrom(ctx)
		log.Printf("leading with epoch %d", epoch)
		<-ctx.Done() // Do your work here, until ctx ends.
		return nil
	})
	if err != nil && ctx.Err() == nil {
		log.Fatal(err) // The lease was lost, so let systemd or Docker start the program again.
	}
}
