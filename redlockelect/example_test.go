package redlockelect_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/leaderelection"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/redlockelect"
)

// The variable REDLOCK_REDIS adds Redis to this election. A real program has the clientset of its cluster.
func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var leader redlockelect.Elector
	elector, err := leader.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: &rl.LeaseLock{
			LeaseMeta:  metav1.ObjectMeta{Namespace: "default", Name: "my-controller"},
			Client:     fake.NewClientset().CoordinationV1(),
			LockConfig: rl.ResourceLockConfig{Identity: "pod-1"},
		},
		LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) {
				fmt.Println("working") // Work until the context ends, and return only when the work has stopped.
				stop()
			},
			OnStoppedLeading: func() { fmt.Println("stopped") },
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	elector.Run(ctx)
	// Output:
	// working
	// stopped
}
