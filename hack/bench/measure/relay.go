package measure

import (
	"context"
	"sync"
	"time"
)

// firstHandovers are not counted, because they load scripts and open connections.
const firstHandovers = 3

// holder waits for a lease, runs work, and releases the lease.
type holder func(ctx context.Context, work func()) error

// relay passes one lease between holders. Each keeps it for Hold, releases it, and queues again when another one has it.
type relay struct {
	task     Task
	ctx      context.Context // ends with the first error of a holder
	cancel   context.CancelCauseFunc
	running  sync.WaitGroup
	acquired chan *tenure
	current  *tenure
}

// tenure is the time in which one holder has the lease.
type tenure struct {
	began           time.Time
	ended           chan time.Time
	release, passed chan struct{} // closed to end it, and when the next one has begun
}

func startRelay(ctx context.Context, t Task, holders []holder) *relay {
	r := &relay{task: t, acquired: make(chan *tenure, len(holders))}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	for _, hold := range holders {
		r.running.Go(func() {
			for r.ctx.Err() == nil {
				r.holdOnce(hold)
			}
		})
	}
	return r
}

func (r *relay) holdOnce(hold holder) {
	t := &tenure{ended: make(chan time.Time, 1), release: make(chan struct{}), passed: make(chan struct{})}
	err := hold(r.ctx, func() {
		t.began = time.Now()
		r.acquired <- t
		r.await(t.release)
		t.ended <- time.Now()
	})
	if err != nil {
		r.cancel(err)
	}
	r.await(t.passed)
}

func (r *relay) await(event <-chan struct{}) {
	select {
	case <-event:
	case <-r.ctx.Done():
	}
}

// pass returns the time from the end of the current holder's work to the start of the next one's.
func (r *relay) pass() (took time.Duration, err error) {
	last := r.current
	if last != nil {
		close(last.release)
	}
	select {
	case r.current = <-r.acquired:
	case <-r.ctx.Done():
		return 0, context.Cause(r.ctx)
	}
	if last != nil {
		took = r.current.began.Sub(<-last.ended)
		close(last.passed)
	}
	time.Sleep(r.task.Hold)
	return took, context.Cause(r.ctx)
}

func (r *relay) warmUp() error {
	for range 1 + firstHandovers {
		if _, err := r.pass(); err != nil {
			return err
		}
	}
	return nil
}

// measure passes the lease Repeat times, or as often as possible in Window. The last holder keeps it.
func (r *relay) measure() (samples []float64, err error) {
	for begin := time.Now(); len(samples) < r.task.Repeat && time.Since(begin) < r.task.Window; {
		took, err := r.pass()
		if err != nil {
			return nil, err
		}
		samples = append(samples, float64(took))
	}
	return samples, nil
}

func (r *relay) stop() {
	r.cancel(nil)
	r.running.Wait()
}
