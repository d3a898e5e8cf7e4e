package connect_test

import (
	"context"
	"flag"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/connect"
)

// A program reads its Redis address from flags, or from variables such as REDLOCK_REDIS, and then works under a lock.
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

	leases, err := connect.Open(config) // succeeds even while Redis is unavailable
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

// A program logs in with a token that expires, such as an Entra ID or IAM token. It caches the token and refreshes it in the
// background, so that a new connection never waits for the cloud.
func ExampleConfig_credentials() {
	server, err := miniredis.Run() // stands in for your Redis
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	server.RequireUserAuth("importer", "a-token")
	fetchToken := func(context.Context) (string, error) { return "a-token", nil } // stands in for your cloud's SDK

	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	var cached atomic.Pointer[string]
	refresh := func() error {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		token, err := fetchToken(ctx)
		if err == nil {
			cached.Store(&token)
		}
		return err
	}
	if err := refresh(); err != nil {
		log.Fatal(err)
	}
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Minute): // a token lasts much longer, so a few attempts may fail
				if err := refresh(); err != nil {
					log.Print(err)
				}
			}
		}
	}()

	leases, err := connect.Open(connect.Config{
		Addresses:   []string{server.Addr()},
		Credentials: func(context.Context) (user, password string, err error) { return "importer", *cached.Load(), nil },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer leases.Close()

	err = leases.Do(ctx, "import", func(ctx context.Context) error {
		fmt.Println("importing under the lock")
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: importing under the lock
}
