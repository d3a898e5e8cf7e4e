// Package health runs the health check of a candidate.
package health

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
)

// Monitor knows the results of a check. A nil *Monitor is always healthy. It is safe for concurrent use.
type Monitor struct {
	mu                   sync.Mutex
	failures             int // in a row
	recovered, unhealthy event

	stop func()
}

// event is a context that ends when something has happened.
type event struct {
	context.Context
	happen context.CancelCauseFunc
}

func newEvent() (e event) {
	e.Context, e.happen = context.WithCancelCause(context.Background())
	return e
}

// Config configures a Monitor.
type Config struct {
	Check     func(context.Context) error // nil for none
	Period    time.Duration               // and timeout
	Threshold int                         // default: 3
	Logger    logr.Logger
}

// Start calls the check every Period until Stop. It returns nil without a check.
func Start(ctx context.Context, c Config) *Monitor {
	if c.Check == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	m := &Monitor{recovered: newEvent(), unhealthy: newEvent(), stop: func() { cancel(); running.Wait() }}
	running.Go(func() { m.run(ctx, c) })
	return m
}

// Stop ends the Monitor. It does not wait for a check that ignores its context.
func (m *Monitor) Stop() {
	if m != nil {
		m.stop()
	}
}

func (m *Monitor) run(ctx context.Context, c Config) {
	var result chan error // of the only call at a time
	for ctx.Err() == nil {
		period, cancel := context.WithTimeout(ctx, c.Period)
		call := func() {
			result = make(chan error, 1)
			go func(to chan<- error) { to <- c.Check(period) }(result)
		}
		if result != nil { // the last call has counted as failed
			select {
			case <-result:
				call()
			case <-period.Done():
			}
		} else {
			call()
		}
		err := fmt.Errorf("the check has not returned within %v", c.Period)
		select {
		case err = <-result:
			result = nil
		case <-period.Done():
		}
		if ctx.Err() == nil && m.note(err, cmp.Or(c.Threshold, 3)) {
			if err != nil {
				c.Logger.Error(err, "Health check fails")
			} else {
				c.Logger.Info("Health check passes again")
			}
		}
		<-period.Done()
		cancel()
	}
}

func (m *Monitor) note(err error, threshold int) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		if m.unhealthy.Err() != nil {
			m.unhealthy = newEvent()
		}
		changed, m.failures = m.failures > 0, 0
		m.recovered.happen(nil)
		return changed
	}
	if m.recovered.Err() != nil {
		m.recovered = newEvent()
	}
	if m.failures++; m.failures >= threshold {
		m.unhealthy.happen(err)
	}
	return m.failures == 1
}

// Recovered returns a context that ends when a check passes. It has ended if the last one did.
func (m *Monitor) Recovered() context.Context {
	if m == nil {
		e := newEvent()
		e.happen(nil)
		return e
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.recovered
}

// Unhealthy returns a context that ends when Threshold checks in a row have failed, with the last error as its cause.
func (m *Monitor) Unhealthy() context.Context {
	if m == nil {
		return context.Background()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.unhealthy
}
