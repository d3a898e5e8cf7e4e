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
	cfg Config

	running sync.Mutex // held while the goroutine starts or stops
	users   int        // calls of Start that have not ended
	stop    func()

	mu                   sync.Mutex
	failures             int // in a row
	hasPassed            bool
	lastResult           error
	failingSince         time.Time
	record               Record
	recovered, unhealthy event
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

// reset makes an event that has happened wait for the next time.
func (e *event) reset() {
	if e.Err() != nil {
		*e = newEvent()
	}
}

// Config configures a Monitor.
type Config struct {
	Check     func(context.Context) error // nil for none
	Period    time.Duration               // and timeout
	Threshold int                         // 0 for defaultThreshold
	Logger    logr.Logger

	// Fails and Recovers are the lines for the log. By default they speak of a health check.
	Fails, Recovers string
}

// defaultThreshold is that of a probe in Kubernetes.
const defaultThreshold = 3

// New returns a Monitor whose check has not passed yet, or nil without a check.
func New(cfg Config) *Monitor {
	if cfg.Check == nil {
		return nil
	}
	cfg.Fails, cfg.Recovers = cmp.Or(cfg.Fails, "Health check fails"), cmp.Or(cfg.Recovers, "Health check passes again")
	return &Monitor{cfg: cfg, recovered: newEvent(), unhealthy: newEvent()}
}

// Start calls the check every Period, until ctx ends or stop is called. Callers at the same time share one series of checks. stop
// does not wait for a check that ignores its context.
func (m *Monitor) Start(ctx context.Context) (stop func()) {
	if m == nil {
		return func() {}
	}
	m.running.Lock()
	defer m.running.Unlock()
	if m.users++; m.users == 1 {
		checking, cancel := context.WithCancel(context.WithoutCancel(ctx))
		var group sync.WaitGroup
		group.Go(func() { m.run(checking) })
		m.stop = func() { cancel(); group.Wait() }
	}
	leave := sync.OnceFunc(m.leave)
	stopWaiting := context.AfterFunc(ctx, leave)
	return func() { stopWaiting(); leave() }
}

func (m *Monitor) leave() {
	m.running.Lock()
	defer m.running.Unlock()
	if m.users--; m.users == 0 {
		m.stop()
	}
}

func (m *Monitor) run(ctx context.Context) {
	defer m.forget()
	log := stateLog{cfg: &m.cfg}
	defer log.flush()
	var result chan error // of the only call at a time
	for ctx.Err() == nil {
		period, cancel := context.WithTimeout(ctx, m.cfg.Period)
		call := func() {
			result = make(chan error, 1)
			go func(to chan<- error) { to <- m.cfg.Check(period) }(result)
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
		err := fmt.Errorf("the check has not returned within %v", m.cfg.Period)
		select {
		case err = <-result:
			result = nil
		case <-period.Done():
		}
		if ctx.Err() == nil {
			m.recordResult(err)
			log.record(err)
		}
		<-period.Done()
		cancel()
	}
}

// forget keeps an old result from counting while nobody checks.
func (m *Monitor) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failures, m.hasPassed, m.lastResult = 0, false, nil
	m.recovered.reset()
	m.unhealthy.reset()
}

func (m *Monitor) recordResult(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastResult = err
	m.record.add(err == nil, m.cfg.Period)
	if err == nil {
		m.unhealthy.reset()
		m.failures, m.hasPassed = 0, true
		m.recovered.happen(nil)
		return
	}
	m.recovered.reset()
	if m.failures == 0 {
		m.failingSince = time.Now()
	}
	if m.failures++; m.failures >= cmp.Or(m.cfg.Threshold, defaultThreshold) {
		m.unhealthy.happen(err)
	}
}

// Record returns the sum of the results so far.
func (m *Monitor) Record() Record {
	if m == nil {
		return Record{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.record
}

// LastResult returns the error of the last check, or nil.
func (m *Monitor) LastResult() error {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lastResult
}

// FailingSince returns when the latest series of failures began. m must not be nil.
func (m *Monitor) FailingSince() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failingSince
}

// Passing reports whether the last check has passed.
func (m *Monitor) Passing() bool { return m == nil || m.Recovered().Err() != nil }

// Healthy reports whether the check has passed, and has not failed Threshold times in a row since.
func (m *Monitor) Healthy() bool {
	if m == nil {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hasPassed && m.unhealthy.Err() == nil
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
