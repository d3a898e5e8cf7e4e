package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/examples/internal/demokit"
	"github.com/ndyakov/go-redlock/redlockctrl"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// boundShutdown ends the process if its work does not end in time after a signal or a loss of the lease. The lease is not
// released but expires, because nobody else may lead while this work may still run.
func boundShutdown(ctx context.Context, lock *resourcelock.Lock, timeout time.Duration) {
	stopping, _ := lock.Context(ctx)
	context.AfterFunc(stopping, func() {
		time.Sleep(timeout)
		fmt.Fprintf(os.Stderr, "controller: the work has not ended within %v\n", timeout)
		os.Exit(1)
	})
}

// addJob adds the work that the demo watches.
func addJob(mgr *redlockctrl.Manager, o options, written *floors) error {
	store, events := servers{mgr.Redis}.store(o), newReporter(os.Stdout, mgr.Lock.Identity())
	// With the Lease a term must be able to begin while Redis is away, and the Lease keeps the epoch if Redis loses it.
	if store != nil && !o.leader.OrLease {
		*written = append(*written, store.floor)
	}
	return errors.Join(mgr.Add(startReporter{events}), mgr.Add(&job{store, events, ctrl.Log}))
}

// floors return the highest epochs that the store and the Kubernetes objects have seen.
type floors []func(context.Context) (uint64, error)

func (all *floors) highest(ctx context.Context) (highest uint64, err error) {
	for _, floor := range *all {
		epoch, err := floor(ctx)
		if err != nil {
			return 0, err
		}
		highest = max(highest, epoch)
	}
	return highest, nil
}

// endWithParent returns a context that also ends when standard input ends, so that no replica outlives the demo.
func endWithParent(ctx context.Context) context.Context {
	if os.Getenv(fromDemo) == "" {
		return ctx
	}
	return demokit.UntilEnd(ctx)
}

// fromDemo is set in the environment of the demo's replicas.
const fromDemo = "EXAMPLE_CONTROLLER_DEMO"
