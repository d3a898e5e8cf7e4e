//go:build envtest

package envtest

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlockelect"
)

// clientGoProgram runs client-go's elector in a loop, which stands for restarts that take no time. Each term has a new informer.
type clientGoProgram struct {
	cluster          *rest.Config
	namespace, lease string
	leaders, terms   atomic.Int32
}

// start starts a replica. Without an address of Redis it uses nothing of this library.
func (p *clientGoProgram) start(t *testing.T, identity, redis string) (stop func()) {
	cluster, runOrDie := rest.CopyConfig(p.cluster), leaderelection.RunOrDie
	if redis != "" {
		flags := flag.NewFlagSet("", flag.PanicOnError)
		var leader redlockelect.Elector
		leader.BindFlags(flags)
		apiwait.Enable(cluster)
		runOrDie = leader.RunOrDie
		_ = flags.Parse([]string{"--leader-elect-redis", redis})
	}
	clientset := kubernetes.NewForConfigOrDie(cluster)
	config := leaderelection.LeaderElectionConfig{
		Lock: &rl.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: p.lease},
			Client:    clientset.CoordinationV1(), LockConfig: rl.ResourceLockConfig{Identity: identity},
		},
		LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second, ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) { p.work(ctx, t, clientset) },
			OnStoppedLeading: func() {},
		},
	}
	ctx, cancel := context.WithCancel(t.Context())
	var loop sync.WaitGroup
	loop.Go(func() {
		for ctx.Err() == nil {
			runOrDie(ctx, config)
		}
	})
	t.Cleanup(loop.Wait)
	return cancel
}

func (p *clientGoProgram) work(ctx context.Context, t *testing.T, clientset kubernetes.Interface) {
	if p.leaders.Add(1) > 1 {
		t.Error("two replicas lead")
	}
	context.AfterFunc(ctx, func() { p.leaders.Add(-1) })
	informer := coreinformers.NewConfigMapInformer(clientset, p.namespace, 0, nil)
	p.terms.Add(1)
	informer.RunWithContext(ctx)
}

func TestClientGoProgramRollsForwardAndBackWithOneLeader(t *testing.T) {
	t.Parallel()
	_, namespace := newNamespace(t)
	p, redis := &clientGoProgram{cluster: apiServer.Config, namespace: namespace, lease: electionName}, redistest.Start(t).Addr()
	stopOld := func() {}
	for i, address := range []string{"", redis, redis, ""} {
		stop := p.start(t, fmt.Sprint("pod-", i), address)
		time.Sleep(3 * time.Second) // The old replica and the new one run side by side.
		stopOld()
		wait.For(t, "the new replica leads", func() bool { return int(p.terms.Load()) == i+1 })
		stopOld = stop
	}
}
