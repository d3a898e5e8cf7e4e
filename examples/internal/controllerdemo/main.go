// Package controllerdemo is the demo of examples/controller. It starts replicas as processes with an embedded Redis, stops one
// leader, kills another, empties that Redis, and shows who leads.
package controllerdemo

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/redis/go-redis/v9/logging"
)

// Subcommand is the first argument that selects the demo. The demo starts its replicas with it.
const Subcommand = "demo"

// Main runs the demo or one of its replicas, and returns the exit code. args may begin with Subcommand.
func Main(args []string) int {
	o, err := parse(args, os.Stdout)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "controller:", err, "(see demo --help)")
		return 2
	}
	if err := run(o); err != nil {
		fmt.Fprintln(os.Stderr, "controller:", err)
		return 1
	}
	return 0
}

func run(o options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process at once.
	if identity := os.Getenv(identityVariable); identity != "" {
		signal.Ignore(os.Interrupt) // Ctrl-C also reaches the demo, which stops its replicas.
		return runReplica(ctx, o, identity)
	}
	logging.Disable() // go-redis would log the errors that the demo reports itself.
	return runDemo(ctx, o)
}
