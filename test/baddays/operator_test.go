//go:build envtest

package baddays

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

const (
	operatorVariable = "BAD_DAYS_OPERATOR" // makes the test binary run the operator
	reportFormat     = "%d %q %d %q\n"     // A line of its output has Unix nanoseconds, a changeKind, an epoch and an object.
)

// runOperator is the program that is measured. Only its flags differ between the set-ups.
func runOperator(args []string) error {
	flags := flag.NewFlagSet("operator", flag.ExitOnError)
	namespace := flags.String("namespace", "", "of the election")
	leaseName := flags.String("lease-name", "", "the LeaderElectionID")
	probeAddr := flags.String("probe-address", "", "serves /readyz")
	mounts := flags.String("mounts", "", "replaces /proc/self/mountinfo, which gives the proof of death")
	var v variant
	flags.Var(&v, "variant", "how the operator differs from the usual one")
	var p pace
	flags.DurationVar(&p.leaseDuration, "lease-duration", leaseDuration, "the other durations keep their proportions")
	busy := flags.Int("busy", 0, "goroutines of a leader that compute without a pause")
	var leader redlockctrl.Config
	leader.BindFlags(flags)
	if err := flags.Parse(args); err != nil {
		return err
	}
	ctrl.SetLogger(klog.Background())
	ctx := ctrl.SetupSignalHandler()
	candidate.MountInfo = func(*redlock.Manager) string { return *mounts }
	cluster := ctrl.GetConfigOrDie()
	v.configure(cluster, p)

	mgr, err := leader.NewManager(cluster, ctrl.Options{
		Cache:                         v.cacheOptions(*namespace),
		Metrics:                       metricsserver.Options{BindAddress: "0"},
		LeaderElection:                true,
		LeaderElectionID:              *leaseName,
		LeaderElectionNamespace:       *namespace,
		LeaderElectionReleaseOnCancel: true,
		LeaseDuration:                 &p.leaseDuration,
		RenewDeadline:                 ptr.To(p.scale(renewDeadline)),
		RetryPeriod:                   ptr.To(p.scale(retryPeriod)),
		HealthProbeBindAddress:        *probeAddr,
	})
	if err != nil {
		return err
	}
	controller, err := addController(mgr, p, v)
	if err != nil {
		return err
	}
	if v.CachesSecrets {
		if _, err := mgr.GetCache().GetInformer(ctx, &corev1.Secret{}); err != nil {
			return err
		}
	}
	if err := errors.Join(mgr.Add(term(*busy, controller.hasWritten)), mgr.AddReadyzCheck("ping", healthz.Ping)); err != nil {
		return err
	}
	report(change{at: time.Now(), kind: started})
	return mgr.Start(ctx)
}

// term returns a Runnable that reports when this replica leads. Its busy goroutines start after the controller's first write.
func term(busy int, hasWritten <-chan struct{}) manager.RunnableFunc {
	return func(ctx context.Context) error {
		epoch, _ := election.EpochFrom(ctx)
		report(change{at: time.Now(), kind: began, epoch: epoch})
		defer func() { report(change{at: time.Now(), kind: stopped}) }()
		select {
		case <-hasWritten:
		case <-ctx.Done():
		}
		var group sync.WaitGroup
		for range busy {
			group.Go(func() {
				for ctx.Err() == nil {
				}
			})
		}
		<-ctx.Done()
		group.Wait()
		return nil
	}
}

func report(c change) { fmt.Printf(reportFormat, c.at.UnixNano(), c.kind, c.epoch, c.object) }
