package connect_test

import (
	"context"
	"flag"
	"fmt"
	"log"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/connect"
)

// A program takes its Redis from flags, or from variables such as REDLOCK_REDIS, and then works under a lock.
func Example() {
	server, err := miniredis.Run() // stands in for your Redis
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	args := []string{"--redis", "redis://" + server.Addr()} // os.Args[1:]

	var config connect.Config
	flags := flag.NewFlagSet("importer", flag.ExitOnError)
	config.BindFlags(flags, "redis") // --redis, --redis-password-file and so on
	if err := flags.Parse(args); err != nil {
		log.Fatal(err)
	}
	if err := config.ReadEnvironment(); err != nil {
		log.Fatal(err)
	}

	leases, err := connect.Open(config) // succeeds also while Redis is away
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()

	// Elections and jobs take leases.Manager.
	err = leases.Do(context.Background(), "import", func(ctx context.Context) error {
		fmt.Println("importing under the lock")
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: importing under the lock
}
