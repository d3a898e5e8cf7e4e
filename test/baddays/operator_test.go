//go:build envtest

package baddays

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/redlockctrl"
	"github.com/ndyakov/go-redlock/redlockelect"
)

const (
	operatorVariable = "BAD_DAYS_OPERATOR" // It names a way, and makes the test binary run the operator.
	reportFormat     = "%d %q %d %q\n"     // A line of its output has Unix nanoseconds, a changeKind, an epoch and an object.
)

// operator is the program that is measured. Only its way and its flags differ between the set-ups.
type operator struct {
	pace
	namespace, leaseName   string
	probeAddr, metricsAddr string
	mounts                 string
	variant                variant
	busy                   int

	cluster *rest.Config
	leader  redlockctrl.Config
	elector redlockelect.Elector
}

func runOperator(w way, args []string) error {
	var o operator
	if err := o.parse(w, args); err != nil {
		return err
	}
	ctrl.SetLogger(klog.Background())
	ctx := ctrl.SetupSignalHandler()
	candidate.MountInfo = func(*redlock.Manager) string { return o.mounts }
	o.cluster = ctrl.GetConfigOrDie()
	o.variant.configure(o.cluster, o.pace)
	if w.hasRedlockelect() {
		return o.runElector(ctx, w)
	}

	mgr, err := o.newManager(w)
	if err != nil {
		return err
	}
	if err := errors.Join(o.variant.extend(ctx, mgr, o.namespace), mgr.AddReadyzCheck("ping", healthz.Ping)); err != nil {
		return err
	}
	report(change{at: time.Now(), kind: started})
	return mgr.Start(ctx)
}

func (o *operator) parse(w way, args []string) error {
	flags := flag.NewFlagSet("operator", flag.ExitOnError)
	flags.StringVar(&o.namespace, "namespace", "", "of the election")
	flags.StringVar(&o.leaseName, "lease-name", "", "the LeaderElectionID")
	flags.StringVar(&o.probeAddr, "probe-address", "", "serves /readyz")
	flags.StringVar(&o.metricsAddr, "metrics-address", "0", "serves /metrics")
	flags.StringVar(&o.mounts, "mounts", "", "replaces /proc/self/mountinfo, which gives the proof of death")
	flags.Var(&o.variant, "variant", "how the operator differs from the usual one")
	flags.DurationVar(&o.leaseDuration, "lease-duration", leaseDuration, "the other durations keep their proportions")
	flags.IntVar(&o.busy, "busy", 0, "goroutines of a leader that compute without a pause")
	if w.hasRedlockelect() {
		o.elector.BindFlags(flags)
	} else {
		o.leader.BindFlags(flags)
	}
	return flags.Parse(args)
}

func (o *operator) durations() durations {
	return cmp.Or(o.variant.Durations, durations{o.leaseDuration, o.scale(renewDeadline), o.scale(retryPeriod)})
}

// options are for a manager without an election.
func (o *operator) options() ctrl.Options {
	return ctrl.Options{
		Cache:                  o.variant.cacheOptions(o.namespace),
		Metrics:                metricsserver.Options{BindAddress: o.metricsAddr},
		HealthProbeBindAddress: o.probeAddr,
	}
}

func (o *operator) electedOptions() ctrl.Options {
	options, d := o.options(), o.durations()
	options.LeaderElection, options.LeaderElectionReleaseOnCancel = true, true
	options.LeaderElectionNamespace, options.LeaderElectionID = o.namespace, o.leaseName
	options.LeaseDuration, options.RenewDeadline, options.RetryPeriod = &d.Lease, &d.Renew, &d.Retry
	return options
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
