// Command forward has followers forward HTTP requests to the leader, by the address that the leader advertises, and survives
// handovers without a failed request. It needs nothing but Go:
//
//	go run ./examples/forward
//
// It starts an embedded Redis, three replicas, and clients that send requests to any of them all the time. The leader is asked to
// step down, several times, and then it is stopped. It exits with 1 if a request fails, or if two replicas answer
// under one epoch. Copy replica.go and forward.go.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/memredis"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "forward:", err)
		os.Exit(1)
	}
}

const handovers = 3 // on request, before the leader is stopped

// run runs the demo. It returns an error if a step does not succeed within a minute.
func run(ctx context.Context, out io.Writer) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	server, err := memredis.Listen()
	if err != nil {
		return err
	}
	defer server.Close()
	replicas := make(map[string]*replica)
	for _, id := range []string{"replica-1", "replica-2", "replica-3"} {
		r, err := startReplica(id, server.Addr())
		if err != nil {
			return err
		}
		defer r.stop()
		replicas[id] = r
	}
	c := startClients(ctx, replicas)
	defer c.stop()

	leader, err := c.await(ctx, "")
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Three replicas serve, and %s leads. Clients send requests to all of them.\n", leader)
	for range handovers {
		if err := requestStepDown(ctx, server.Addr()); err != nil {
			return err
		}
		if leader, err = c.await(ctx, leader); err != nil {
			return err
		}
		fmt.Fprintf(out, "The leader was asked to step down: %s leads.\n", leader)
	}
	c.remove(leader) // as a Service does with a Pod that ends
	if err := replicas[leader].stop(); err != nil {
		return err
	}
	next, err := c.await(ctx, leader)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%s has stopped: %s leads.\n", leader, next)
	c.stop()
	if err := c.check(handovers + 2); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d requests, and none has failed. The slowest took %v.\n", c.total, c.slowest.Round(time.Millisecond))
	return nil
}

// requestStepDown asks the leader to step down. Any process that can reach Redis can do this.
func requestStepDown(ctx context.Context, addr string) error {
	leases, err := connect.To(addr)
	if err != nil {
		return err
	}
	defer leases.Close()
	return election.RequestStepDown(ctx, leases.Manager, namespace, name)
}
