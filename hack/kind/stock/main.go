// Command stock is the control of the kills in test/kind: a manager with controller-runtime's own election and default durations.
// It logs its terms as examples/controller does.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"log/slog"
	"os"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

const election = "example-controller"

var namespace = flag.String("namespace", "default", "`namespace` of the Lease")

func main() {
	flag.String("identity", "", "`name` by which the test finds this process")
	flag.Parse()
	ctrl.SetLogger(klog.Background())
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		HealthProbeBindAddress:        ":8081",
		LeaderElection:                true,
		LeaderElectionNamespace:       *namespace,
		LeaderElectionID:              election,
		LeaderElectionReleaseOnCancel: true,
	})
	if err != nil {
		return err
	}
	err = errors.Join(
		mgr.AddHealthzCheck("ping", healthz.Ping),
		mgr.AddReadyzCheck("ping", healthz.Ping),
		mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { return lead(ctx, mgr.GetAPIReader()) })),
		report(time.Now(), "Starting the manager", 0),
	)
	if err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}

// lead reports a term. A Lease has no epochs, so its count of transitions stands in.
func lead(ctx context.Context, api client.Reader) error {
	began := time.Now()
	var lease coordinationv1.Lease
	if err := api.Get(ctx, client.ObjectKey{Namespace: *namespace, Name: election}, &lease); err != nil {
		return err
	}
	epoch := uint64(ptr.Deref(lease.Spec.LeaseTransitions, 0)) + 1
	if err := report(began, "Started working", epoch); err != nil {
		return err
	}
	<-ctx.Done()
	return report(time.Now(), "Stopped working", epoch)
}

func report(at time.Time, message string, epoch uint64) error {
	record := slog.NewRecord(at, slog.LevelInfo, message, 0)
	record.AddAttrs(slog.Uint64("epoch", epoch))
	return slog.NewJSONHandler(os.Stderr, nil).Handle(context.Background(), record)
}
