// Command client-go works while it leads. It elects with a Kubernetes Lease in the cluster of your kubeconfig, and with
// --leader-elect-redis=localhost:6379 also in that Redis.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/apiwait"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlockelect"
)

func main() {
	// Without this, a Pod that gets SIGTERM would leave its Lease held.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	cluster, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(), nil).ClientConfig()
	if err != nil {
		log.Fatal(err)
	}

	var leader redlockelect.Elector
	leader.BindFlags(flag.CommandLine)
	flag.Parse()
	apiwait.Enable(cluster) // Clients that are made from now on wait out an API server outage.

	electorConfig := newElectorConfig(kubernetes.NewForConfigOrDie(cluster))
	leader.RunOrDie(ctx, electorConfig) // was: leaderelection.RunOrDie
}

// newElectorConfig returns what any program gives to client-go's elector.
func newElectorConfig(clientset kubernetes.Interface) leaderelection.LeaderElectionConfig {
	host, _ := os.Hostname()
	return leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  metav1.ObjectMeta{Namespace: "default", Name: "my-controller"},
			Client:     clientset.CoordinationV1(),
			LockConfig: resourcelock.ResourceLockConfig{Identity: host + "_" + rand.Text()},
		},
		LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		ReleaseOnCancel: true, // The Lease is free as soon as ctx ends, so stop slow work before that.
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				epoch, _ := election.EpochFrom(ctx)
				log.Printf("leading with epoch %d", epoch)
				<-ctx.Done() // Work until ctx ends, and return when the work has stopped.
			},
			OnStoppedLeading: func() { log.Print("stopped") },
		},
	}
}
