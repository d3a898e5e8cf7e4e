package measure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/contender"
)

// Fault is a signal for some nodes of a Redlock. The zero value leaves all of them healthy.
type Fault struct {
	Nodes  int
	Signal syscall.Signal
}

// busy sends Count requests a second for one key, each to a random replica. The fault begins with
// the first request, so the time that a contender needs to notice it counts.
func busy(ctx context.Context, t Task) (_ Result, err error) {
	var replicas []contender.Handler
	for range contender.Replicas(t.Contender) {
		h, failed := contender.OpenHandler(t.Contender, t.Settings)
		if failed != nil {
			return Result{}, failed
		}
		defer func() { err = errors.Join(err, h.Close()) }()
		for range firstPairs {
			_ = h.Do(ctx, t.Patience, func() {}) // what fails here fails again where it counts
		}
		replicas = append(replicas, h)
	}
	for _, pid := range t.ServerPIDs[:t.Fault.Nodes] {
		if err := syscall.Kill(pid, t.Fault.Signal); err != nil {
			return Result{}, fmt.Errorf("signal a node: %w", err)
		}
	}

	arrivals := randomArrivals(t.Count, t.Window)
	waits := make([]float64, len(arrivals))
	var requests sync.WaitGroup
	var failed atomic.Int64
	for i, after := range arrivals {
		requests.Go(func() {
			time.Sleep(after)
			wait, err := request(ctx, t, replicas[rand.N(len(replicas))])
			if err != nil {
				failed.Add(1)
			}
			waits[i] = float64(wait)
		})
	}
	requests.Wait()
	failures := 100 * float64(failed.Load()) / float64(len(arrivals))
	return Result{
		Values:  map[string]float64{"succeeded": 100 - failures, "failure rate": failures},
		Samples: map[string][]float64{"wait": waits},
	}, ctx.Err()
}

// randomArrivals returns independent moments within the window, and at least one.
func randomArrivals(perSecond int, window time.Duration) []time.Duration {
	arrivals := make([]time.Duration, max(1, int(float64(perSecond)*window.Seconds())))
	for i := range arrivals {
		arrivals[i] = rand.N(window)
	}
	return arrivals
}

// request returns the time until its work began, or until it gave up.
func request(ctx context.Context, t Task, h contender.Handler) (wait time.Duration, err error) {
	begin := time.Now()
	err = h.Do(ctx, t.Patience, func() {
		wait = time.Since(begin)
		time.Sleep(t.Hold)
	})
	if err != nil {
		wait = time.Since(begin)
	}
	return wait, err
}
