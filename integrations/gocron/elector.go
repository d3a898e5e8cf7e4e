package redlockgocron

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// ErrNotLeader means that this scheduler does not lead.
var ErrNotLeader = errors.New("this scheduler does not lead")

// Elector elects one of several schedulers. It is a gocron.Elector, for gocron.WithDistributedElector. It is safe for concurrent use.
//
// The embedded election.Elector has the other methods, such as Run, Leader and StepDown.
type Elector struct {
	*election.Elector

	decided chan struct{} // closed when the first leader is known, or too late
	once    sync.Once
	timeout time.Duration

	mu   sync.Mutex
	term context.Context // nil while this scheduler does not lead
	runs sync.WaitGroup  // of tasks, in the term
}

// NewElector returns a candidate that competes while Run is active. It sets cfg's Callbacks, ReleaseOnCancel and QuorumFencing. The other
// fields, their defaults and the errors are those of election.New.
func NewElector(cfg election.Config) (*Elector, error) {
	candidate.DefaultDurations(&cfg.LeaseDuration, &cfg.RenewDeadline, &cfg.RetryPeriod)
	e := &Elector{decided: make(chan struct{}), timeout: 2 * cfg.LeaseDuration}
	cfg.Callbacks = leaderelection.LeaderCallbacks{OnStartedLeading: e.lead, OnStoppedLeading: func() {}, OnNewLeader: func(string) {
		if !e.Elector.IsLeader() {
			e.decide()
		}
	}}
	cfg.ReleaseOnCancel = true
	cfg.QuorumFencing = true
	var err error
	e.Elector, err = election.New(cfg)
	return e, err
}

func (e *Elector) decide() { e.once.Do(func() { close(e.decided) }) }

// lead lets tasks run until the term ends, and waits for running tasks. The lease is kept until lead returns.
func (e *Elector) lead(term context.Context) {
	e.mu.Lock()
	e.term = term
	e.mu.Unlock()
	e.decide()
	<-term.Done()
	e.mu.Lock()
	e.term = nil
	e.mu.Unlock()
	e.runs.Wait()
}

// IsLeader returns nil if this scheduler leads, and ErrNotLeader otherwise. gocron calls it before each run. At startup it first waits
// until a leader is known, for two LeaseDurations at most.
func (e *Elector) IsLeader(ctx context.Context) error {
	select {
	case <-e.decided:
	case <-ctx.Done():
	case <-time.After(e.timeout):
		e.decide()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.term == nil || !e.Elector.IsLeader() {
		return ErrNotLeader
	}
	return nil
}

// Task returns a function for gocron.NewTask that runs fn. fn's context ends when the lease is lost, when the leader steps down or stops,
// and when gocron stops the job. epoch is the term's fencing token: send it with every write. Later terms have higher epochs.
// election.EpochFrom also returns it for the context. A panic in fn is handled as in Locker.Task.
//
// After StepDown, or when Run's context ends, the lease is held until fn has returned. Jobs without Task run on the leader too, but the
// release does not wait for them.
func (e *Elector) Task(fn func(ctx context.Context, epoch uint64) error) func(context.Context) error {
	return func(job context.Context) error {
		term := e.beginRun()
		if term == nil {
			return ErrNotLeader
		}
		defer e.runs.Done()
		ctx, cancel := context.WithCancelCause(term)
		defer cancel(nil)
		defer context.AfterFunc(job, func() { cancel(context.Cause(job)) })()
		epoch, _ := election.EpochFrom(term)
		return call(ctx, slog.Default(), func() error { return fn(ctx, epoch) })
	}
}

// beginRun returns the context of the term, or nil if there is no term. The term then waits for runs.Done.
func (e *Elector) beginRun() context.Context {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.term != nil {
		e.runs.Add(1)
	}
	return e.term
}
