// Command lock holds a lock for three seconds. Start it twice: the second waits for the first.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/connect"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	leases, err := connect.To("localhost:6379")
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()

	err = leases.Manager.Do(ctx, "invoice:42", func(ctx context.Context) error {
		return send(ctx, 42) // ctx ends if the lock is lost.
	})
	if err != nil {
		log.Fatal(err)
	}
}

func send(ctx context.Context, invoice int) error {
	log.Print("sending invoice ", invoice)
	select {
	case <-time.After(3 * time.Second):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
