package election

import (
	"context"
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/redlock"
)

// Starter is the work of an ElectedRunnable: a controller-runtime Runnable, such as a controller. Start returns when ctx ends. If it
// returns nil earlier, the term continues.
//
// A controller must come from controller.NewUnmanaged and its Watch method. One that is built with a manager is also started by the
// manager, on every replica. Set Logger in its Options, for example to the manager's logger: otherwise it logs nothing.
//
// If the work also has a method Warmup(context.Context) error, it is called before the candidate joins the election. Controllers have it:
// with EnableWarmup they fill their caches and queues then. Such a cache may lack the last leader's writes when the term begins: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/operators.md#warm-followers.
type Starter interface {
	Start(ctx context.Context) error
}

// ElectedRunnable is an Elector that runs a controller-runtime Runnable while it leads. Its election is independent of the manager's, so
// different replicas can lead the controllers of one manager. The work gets the term's context: EpochFrom returns its epoch.
type ElectedRunnable struct {
	*Elector
	construct func() (Starter, error)
	restarts  bool
}

// Runnable returns an ElectedRunnable that runs r for one term at most. When the term ends early, Start returns an error, which stops the
// manager and all its controllers. Use it for work that can be started only once, such as a controller; Restartable continues after a loss.
//
// cfg.Callbacks.OnStartedLeading must not be set. The lease is released when r has returned, even without ReleaseOnCancel.
//
// To elect a leader per controller, give each its own election name:
//
//	api := apiwait.Enable(cluster) // Call it before ctrl.NewManager.
//	...
//	c, err := controller.NewUnmanaged("services", controller.Options{Reconciler: r, Logger: mgr.GetLogger()})
//	...
//	err = c.Watch(source.Kind(mgr.GetCache(), &corev1.Service{}, &handler.TypedEnqueueRequestForObject[*corev1.Service]{}))
//	...
//	elected, err := election.Runnable(election.Config{Manager: leases.Manager, Name: "services", CanWork: api.Check}, c)
//	...
//	err = mgr.Add(elected)
//
// Do not build the controller with ctrl.NewControllerManagedBy: the manager would start it outside this election. The controllers share the
// manager's caches, so each replica still watches all objects. Leaders are not balanced: one replica may lead all controllers.
func Runnable(cfg Config, r Starter) (*ElectedRunnable, error) {
	if r == nil {
		return nil, errors.New("election: Runnable needs something to start, and r is nil")
	}
	return newElectedRunnable(cfg, false, func() (Starter, error) { return r, nil })
}

// Restartable returns an ElectedRunnable that calls construct for new work before every term. After a loss or a step-down, it waits until
// the old work has returned, and competes again. The manager keeps running.
//
// A controller needs SkipNameValidation, as in the example, because controller-runtime accepts each name only once in a process.
// Without it, construct fails before the second term, and that stops the manager:
//
//	c, err := controller.NewUnmanaged("orders", controller.Options{Reconciler: r, SkipNameValidation: ptr.To(true)})
//
// controller-runtime does not remove a controller's event handlers from the manager's cache when the controller stops.
//
// cfg is used as in Runnable.
func Restartable[S Starter](cfg Config, construct func() (S, error)) (*ElectedRunnable, error) {
	if construct == nil {
		return nil, errors.New("election: Restartable needs something to start, and construct is nil")
	}
	return newElectedRunnable(cfg, true, func() (Starter, error) { return construct() })
}

func newElectedRunnable(cfg Config, restarts bool, construct func() (Starter, error)) (*ElectedRunnable, error) {
	if cfg.Callbacks.OnStartedLeading != nil {
		return nil, invalid("Callbacks.OnStartedLeading", "set", "the Runnable is started instead")
	}
	cfg.Callbacks.OnStartedLeading = func(context.Context) {} // New requires this callback, but leadOnce gives each term its own work.
	if cfg.Callbacks.OnStoppedLeading == nil {
		cfg.Callbacks.OnStoppedLeading = func() {}
	}
	cfg.ReleaseOnCancel = true
	elector, err := New(cfg)
	if err != nil {
		return nil, err
	}
	return &ElectedRunnable{Elector: elector, construct: construct, restarts: restarts}, nil
}

// Start competes in the election until ctx ends. It returns nil when the work has returned and the lease is released. If the work,
// construct or Warmup fails, Start returns that error early.
//
// With Runnable it also returns ErrLost as soon as the lease is lost, even if the work has not returned, unless ctx ended first. It returns
// ErrSteppedDown when the work has returned after StepDown or RequestStepDown.
func (r *ElectedRunnable) Start(ctx context.Context) error {
	result := make(chan error, 2)
	go func() { // After a loss this goroutine may outlive Start. It ends when the work returns.
		result <- r.run(ctx, func(w *redlock.Watch) (err error) {
			for again := true; again; {
				again, err = r.leadOnce(ctx, w, result)
			}
			return err
		})
	}()
	return <-result
}

// Run calls Start. It hides the embedded Elector's Run, which would lead without starting the work. Call Start, or let a manager call it.
func (r *ElectedRunnable) Run(ctx context.Context) error { return r.Start(ctx) }

// leadOnce constructs the work, waits until this candidate leads, and runs the work. It reports whether another term follows.
// If Start must not wait for the work, its result goes to early.
func (r *ElectedRunnable) leadOnce(ctx context.Context, w *redlock.Watch, early chan<- error) (again bool, err error) {
	starter, err := r.construct()
	if err != nil {
		return false, fmt.Errorf("election %s: constructing the work: %w", r.lease, err)
	}
	warm, endWarmup := context.WithCancel(ctx)
	defer endWarmup()
	if s, ok := starter.(interface{ Warmup(context.Context) error }); ok {
		if err := s.Warmup(warm); err != nil {
			return false, fmt.Errorf("election %s: warming up: %w", r.lease, err)
		}
	}
	t, err := r.campaign(ctx, w)
	if t == nil {
		return false, err
	}
	var ended error // It says why the work had to stop, and is nil if the work failed by itself.
	candidature, withdraw := context.WithCancel(ctx)
	defer withdraw()
	r.lead(candidature, t, func(term context.Context) {
		defer context.AfterFunc(term, endWarmup)() // A controller's workers run until the context of its warm-up ends their queue.
		if err = starter.Start(term); err == nil {
			<-term.Done() // The Starter may have left its work to other goroutines.
		}
		if ended = context.Cause(term); ended == nil || !r.restarts {
			withdraw()
		}
	})
	// Start reports a loss early only while ctx lasts, because a manager that is stopping must wait for the work.
	if !r.restarts && ctx.Err() == nil && t.Returned().Err() == nil {
		early <- fmt.Errorf("election %s: %w, and the work may still run", r.lease, ErrLost)
	}
	r.waitUntilEligible(candidature, w, t)
	switch {
	case ctx.Err() != nil || ended == nil:
		return false, err
	case !r.restarts:
		return false, fmt.Errorf("election %s: %w", r.lease, errors.Join(ended, err))
	case err != nil && !errors.Is(err, context.Canceled):
		r.logger.Info("The work of the last term returned an error", "error", err.Error())
	}
	return true, nil
}
