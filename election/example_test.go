package election_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/redlock"
)

// newManager connects to a Redis for the examples.
func newManager() (m *redlock.Manager, end func()) {
	server, err := miniredis.Run()
	if err != nil {
		panic(err)
	}
	rdb := redis.NewClient(&redis.Options{Addr: server.Addr()})
	m, err = redlock.NewSingle(rdb)
	if err != nil {
		panic(err)
	}
	return m, func() {
		_ = m.Close()
		_ = rdb.Close()
		server.Close()
	}
}

func Example() {
	manager, end := newManager()
	defer end()
	ctx, stop := context.WithCancel(context.Background())

	e, err := election.New(election.Config{
		Manager:       manager,
		Namespace:     "payments",
		Name:          "settlement",
		QuorumFencing: true,
		Identity:      "replica-1",
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				epoch, _ := election.EpochFrom(ctx)
				fmt.Println("leading under epoch", epoch)
				stop() // In a real program, a signal does this.
				<-ctx.Done()
				fmt.Println("finishing:", errors.Is(context.Cause(ctx), election.ErrStopping))
			},
			OnStoppedLeading: func() { fmt.Println("stopped") },
		},
		ReleaseOnCancel: true,
	})
	if err != nil {
		panic(err)
	}
	fmt.Println("Run returned", e.Run(ctx))
	// Output:
	// leading under epoch 1
	// finishing: true
	// stopped
	// Run returned <nil>
}

func ExampleLead() {
	manager, end := newManager()
	defer end()

	cfg := election.Config{Manager: manager, Name: "migration", QuorumFencing: true}
	for range 2 {
		err := election.Lead(context.Background(), cfg, func(ctx context.Context) error {
			epoch, _ := election.EpochFrom(ctx)
			fmt.Println("the only one, under epoch", epoch)
			return nil
		})
		fmt.Println("Lead returned", err)
	}
	// Output:
	// the only one, under epoch 1
	// Lead returned <nil>
	// the only one, under epoch 2
	// Lead returned <nil>
}

func ExampleWatch() {
	manager, end := newManager()
	defer end()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	leaders := election.Watch(ctx, manager, "payments", "settlement")
	fmt.Printf("leader: %q\n", (<-leaders).Identity)
	err := election.Lead(ctx, election.Config{
		Manager: manager, Namespace: "payments", Name: "settlement", Identity: "replica-1",
	}, func(ctx context.Context) error {
		l := <-leaders
		fmt.Printf("leader: %q under epoch %d\n", l.Identity, l.Epoch)
		return nil
	})
	fmt.Println(err)
	fmt.Printf("leader: %q\n", (<-leaders).Identity)
	// Output:
	// leader: ""
	// leader: "replica-1" under epoch 1
	// <nil>
	// leader: ""
}

func ExampleElector_StepDown() {
	manager, end := newManager()
	defer end()
	ctx, stop := context.WithCancel(context.Background())
	started := make(chan uint64)
	e, err := election.New(election.Config{
		Manager: manager, Name: "shard-7", RetryPeriod: 10 * time.Millisecond,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				epoch, _ := election.EpochFrom(ctx)
				started <- epoch
				<-ctx.Done()
			},
			OnStoppedLeading: func() {},
		},
		ReleaseOnCancel: true,
	})
	if err != nil {
		panic(err)
	}
	done := make(chan error)
	go func() { done <- e.Run(ctx) }()

	fmt.Println("epoch", <-started)
	fmt.Println("step down:", e.StepDown(ctx))
	fmt.Println("epoch", <-started) // There is no other candidate.
	stop()
	fmt.Println(<-done)
	// Output:
	// epoch 1
	// step down: <nil>
	// epoch 2
	// <nil>
}

// The leader advertises its address, and another one later. Others read it with Watch or Config.OnLeader.
func ExampleElector_Proclaim() {
	manager, end := newManager()
	defer end()
	ctx, stop := context.WithCancel(context.Background())
	var e *election.Elector
	e, err := election.New(election.Config{
		Manager: manager, Name: "shard-7", Identity: "replica-1", Advertise: "10.0.0.1:8080", ReleaseOnCancel: true,
		OnLeader: func(l election.Leader) { fmt.Printf("%q is at %q\n", l.Identity, l.Advertised) },
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(ctx context.Context) {
				if err := e.Proclaim(ctx, "10.0.0.1:9090"); err != nil {
					fmt.Println(err)
				}
				stop()
			},
			OnStoppedLeading: func() {},
		},
	})
	if err != nil {
		panic(err)
	}
	_ = e.Run(ctx)
	// Output:
	// "replica-1" is at "10.0.0.1:8080"
	// "replica-1" is at "10.0.0.1:9090"
	// "" is at ""
}

// Each term gets a new controller. A controller-runtime manager would call Start, after mgr.Add(elected).
func ExampleRestartable() {
	manager, end := newManager()
	defer end()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	epochs := make(chan uint64)
	reconciler := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
		epoch, _ := election.EpochFrom(ctx)
		epochs <- epoch
		return reconcile.Result{}, nil
	})
	// An operator uses source.Kind(mgr.GetCache(), ...) here.
	orders := source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		queue.Add(reconcile.Request{})
		return nil
	})
	cfg := election.Config{Manager: manager, Name: "orders", RetryPeriod: 10 * time.Millisecond}
	elected, err := election.Restartable(cfg, func() (controller.Controller, error) {
		c, err := controller.NewUnmanaged("orders", controller.Options{
			Reconciler:         reconciler,
			SkipNameValidation: ptr.To(true), // The controller of the next term has the same name.
		})
		if err != nil {
			return nil, err
		}
		return c, c.Watch(orders)
	})
	if err != nil {
		panic(err)
	}
	go func() {
		defer close(epochs)
		fmt.Println("Start returned", elected.Start(ctx))
	}()

	fmt.Println("reconciled under epoch", <-epochs)
	fmt.Println("step down:", elected.StepDown(ctx))
	fmt.Println("reconciled under epoch", <-epochs) // There is no other candidate.
	stop()
	<-epochs
	// Output:
	// reconciled under epoch 1
	// step down: <nil>
	// reconciled under epoch 2
	// Start returned <nil>
}
