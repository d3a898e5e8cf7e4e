// Command job runs a job every ten seconds. Start it twice: each tick runs in only one of the processes.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/cronjob"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	leases, err := connect.To("localhost:6379")
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()

	jobs, err := cronjob.New(cronjob.Config{Manager: leases.Manager}, cronjob.Job{
		Name: "report", Schedule: cronjob.Every(10 * time.Second),
		Run: func(ctx context.Context, scheduled time.Time, fence uint64) error {
			log.Print("running for ", scheduled)
			return nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := jobs.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
