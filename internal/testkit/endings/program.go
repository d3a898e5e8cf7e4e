package endings

import (
	"context"
	"log/slog"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// lead is the program's OnStartedLeading, or its Runnable.
func (p *Process) lead(ctx context.Context) {
	p.began <- p.Identity
	if p.work == unseen {
		context.AfterFunc(ctx, p.stopSlowly)
		return
	}
	<-ctx.Done()
	switch p.work {
	case withContext:
		p.stopped.mark()
	case later:
		p.stopSlowly()
	case blocking:
		<-p.stopped.done
	}
}

func (p *Process) stopSlowly() {
	time.Sleep(stopTime)
	p.stopped.mark()
}

// onStopped is the program's OnStoppedLeading, or what follows the manager's Start.
func (p *Process) onStopped() {
	p.couldExit.mark()
	switch p.work {
	case inOnStopped:
		p.stopSlowly()
	case withProcess, blocking:
		p.exit()
	}
}

// AwaitWork returns when the work has stopped.
func (p *Process) AwaitWork() { <-p.stopped.done }

// ElectorConfig returns the configuration of the program's elector.
func (p *Process) ElectorConfig(lock rl.Interface) leaderelection.LeaderElectionConfig {
	return leaderelection.LeaderElectionConfig{
		Lock: lock, LeaseDuration: p.Lease, RenewDeadline: p.Renew, RetryPeriod: p.Retry, ReleaseOnCancel: p.ReleaseOnCancel,
		Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: p.lead, OnStoppedLeading: p.onStopped},
	}
}

// ManagerOptions returns the options of the program's manager. The lock may be nil.
func (p *Process) ManagerOptions(lock rl.Interface) manager.Options {
	return manager.Options{
		LeaderElection: true, LeaderElectionNamespace: Namespace, LeaderElectionID: Name, LeaderElectionResourceLockInterface: lock,
		LeaseDuration: &p.Lease, RenewDeadline: &p.Renew, RetryPeriod: &p.Retry, LeaderElectionReleaseOnCancel: p.ReleaseOnCancel,
		Metrics: server.Options{BindAddress: "0"}, Logger: logr.FromSlogHandler(slog.DiscardHandler),
	}
}

// RunManager gives the manager its work, and runs it.
func (p *Process) RunManager(mgr manager.Manager) {
	must.Succeed(p.T, mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		p.lead(ctx)
		return nil
	})))
	_ = mgr.Start(p.Signal)
	p.onStopped()
}

// LeaseLock returns client-go's own lock.
func (p *Process) LeaseLock() *rl.LeaseLock {
	return &rl.LeaseLock{
		LeaseMeta: metav1.ObjectMeta{Namespace: Namespace, Name: Name}, Client: p.Leases(), LockConfig: rl.ResourceLockConfig{Identity: p.Identity},
	}
}

// withPlainLease is the main function of the control.
func withPlainLease(p *Process) {
	p.Cluster.Timeout = p.Renew / 2 // client-go and controller-runtime give the client of a Lease this timeout.
	if !p.entrance.IsManager {
		leaderelection.RunOrDie(p.Signal, p.ElectorConfig(p.LeaseLock()))
		p.AwaitWork()
		return
	}
	mgr, err := manager.New(p.Cluster, p.ManagerOptions(p.LeaseLock()))
	must.Succeed(p.T, err)
	p.RunManager(mgr)
}
