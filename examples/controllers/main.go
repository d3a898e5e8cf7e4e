// Command controllers runs two controllers in one controller-runtime manager, each with an election of its own: different
// replicas can lead them, so that no replica is idle. It needs nothing but Go:
//
//	go run ./examples/controllers
//
// It starts an embedded Redis and two replicas, moves one of the controllers to the other replica, and stops a replica. It
// exits with 1 if a controller is reconciled by two replicas under one epoch, or by a former leader. Copy replica.go.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/memredis"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctrl.SetLogger(logr.Discard())
	if err := run(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "controllers:", err)
		os.Exit(1)
	}
}

// run runs the demo. It returns an error if a step does not succeed within a minute.
func run(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	server, err := memredis.Listen()
	if err != nil {
		return err
	}
	defer server.Close()
	r := newRecorder()

	fmt.Fprintln(out, "1. replica-1 starts, and leads both controllers.")
	first, err := startReplica("replica-1", server.Addr(), r.add)
	if err != nil {
		return err
	}
	defer first.stop()
	if err := r.await(ctx, leader{"orders", "replica-1", 1}, leader{"invoices", "replica-1", 1}); err != nil {
		return err
	}

	fmt.Fprintln(out, "2. replica-2 starts. The leader of orders is asked to step down: replica-2 takes over, and replica-1 keeps invoices.")
	second, err := startReplica("replica-2", server.Addr(), r.add)
	if err != nil {
		return err
	}
	defer second.stop()
	if err := second.waitForLeaders(ctx); err != nil {
		return err
	}
	if err := requestStepDown(ctx, server.Addr(), "orders"); err != nil {
		return err
	}
	if err := r.await(ctx, leader{"orders", "replica-2", 2}, leader{"invoices", "replica-1", 1}); err != nil {
		return err
	}

	fmt.Fprintln(out, "3. replica-1 stops: replica-2 leads both.")
	if err := first.stop(); err != nil {
		return err
	}
	if err := r.await(ctx, leader{"orders", "replica-2", 2}, leader{"invoices", "replica-2", 2}); err != nil {
		return err
	}
	if err := second.stop(); err != nil {
		return err
	}
	fmt.Fprintf(out, "All of it happened as it should: %d reconciliations, each by the leader of its controller.\n", r.total)
	return nil
}

// requestStepDown asks the leader to step down. Any process that can reach Redis can do this.
func requestStepDown(ctx context.Context, addr, controller string) error {
	leases, err := connect.To(addr)
	if err != nil {
		return err
	}
	defer leases.Close()
	return election.RequestStepDown(ctx, leases.Manager, namespace, controller)
}
