package cronjob

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// Scheduler runs jobs on one replica. It is a controller-runtime Runnable, and is safe for concurrent use.
type Scheduler struct {
	cfg      Config
	settings runs.Settings
	now      func() time.Time

	changes      *changes
	askForRights sync.Once
	checkZone    sync.Once

	mu   sync.Mutex
	jobs map[string]Job
	// session is nil unless Run is in progress.
	session *session
}

// New returns a Scheduler, which does nothing until Run is called. An error names the invalid field and its value.
func New(cfg Config, jobs ...Job) (*Scheduler, error) {
	if err := cfg.complete(); err != nil {
		return nil, fmt.Errorf("cronjob: Config.%w", err)
	}
	s := &Scheduler{cfg: cfg, settings: cfg.settings(), now: time.Now, changes: newChanges(cfg.OnChange), jobs: make(map[string]Job)}
	for _, j := range jobs {
		if _, isTaken := s.jobs[j.Name]; isTaken {
			return nil, fmt.Errorf("cronjob: Name is %q for two jobs: give each its own", j.Name)
		}
		if err := s.Set(j); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Set adds a job, or replaces the one with its name, on this replica. It does no I/O, and may be called before or during Run. A run in
// progress finishes normally, and a new schedule applies from now. Setting the same job again changes nothing. After an error, the previous
// job is kept.
func (s *Scheduler) Set(j Job) error {
	if err := j.complete(); err != nil {
		return fmt.Errorf("cronjob: job %q: %w", j.Name, err)
	}
	s.reportUnknownZone(j)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session != nil {
		if w := s.session.byName[j.Name]; w != nil {
			w.edit(j)
		} else if err := s.startWorker(j); err != nil {
			return err
		}
	}
	s.jobs[j.Name] = j
	return nil
}

// Remove removes a job from this replica, if present. It does no I/O, and a run in progress finishes normally. Redis keeps the last run, so
// a job that is set again continues where it left off, unless it has a later Since. See also Forget.
func (s *Scheduler) Remove(name string) { s.remove(name) }

// remove removes a job, and returns its stopped worker or nil.
func (s *Scheduler) remove(name string) *worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.jobs, name)
	if s.session == nil {
		return nil
	}
	return s.stopWorker(name)
}

func (s *Scheduler) job(name string) (_ Job, isSet bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j, isSet := s.jobs[name]
	return j, isSet
}

// worker returns the worker of a job, or nil.
func (s *Scheduler) worker(name string) *worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session == nil {
		return nil
	}
	return s.session.byName[name]
}

func (s *Scheduler) workersOf(session *session) []*worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(session.byName))
}

// wallTime returns the time as it is stored, without a monotonic reading.
func (s *Scheduler) wallTime() time.Time { return s.now().Round(0) }

// startWorker runs a job, unless the session is ending. The caller holds s.mu.
func (s *Scheduler) startWorker(j Job) error {
	session := s.session
	if session.ctx.Err() != nil {
		return nil
	}
	w := s.newWorker(j)
	if s.cfg.Registerer != nil {
		if err := s.cfg.Registerer.Register(collector{w}); err != nil {
			return fmt.Errorf("cronjob: Config.Registerer rejected the metrics of job %q: %w", j.Name, err)
		}
	}
	session.byName[j.Name] = w
	w.start()
	return nil
}

// stopWorker keeps a job from beginning more runs, and returns its worker or nil. The caller holds s.mu.
func (s *Scheduler) stopWorker(name string) *worker {
	w := s.session.byName[name]
	if w == nil {
		return nil
	}
	w.stop()
	delete(s.session.byName, name)
	if s.cfg.Registerer != nil {
		s.cfg.Registerer.Unregister(collector{w})
	}
	return w
}

// Run runs the jobs until ctx ends, and returns nil when their runs have returned. It retries after Redis errors. It returns an error if
// the Manager is closed, if the Scheduler is already running, or if Config.Registerer rejects the metrics.
func (s *Scheduler) Run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	work, terminate := context.WithCancelCause(context.WithoutCancel(ctx))
	defer terminate(nil)
	session := newSession(ctx, stop, work)
	err := s.begin(session)
	if err == errRunning {
		return err
	}
	if err != nil {
		stop(err)
	}
	<-ctx.Done()
	defer time.AfterFunc(s.gracePeriod(ctx), func() { terminate(context.Cause(ctx)) }).Stop()
	s.end(session)
	if cause := context.Cause(ctx); candidate.IsClosed(cause) {
		return fmt.Errorf("cronjob: %w", cause)
	}
	return err
}

var errRunning = errors.New("cronjob: the Scheduler is running already")

func (s *Scheduler) begin(session *session) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session != nil {
		return errRunning
	}
	s.session = session
	session.group.Go(session.dispatch)
	session.group.Go(func() { s.changes.deliver(session.ctx) })
	session.group.Go(func() { s.patrol(session) })
	// The random order of the map spreads the load: at a common tick, each replica begins with different jobs.
	for _, j := range s.jobs {
		if err := s.startWorker(j); err != nil {
			return err
		}
	}
	return nil
}

// end cleans up a session whose context has ended: it restores suspensions that Redis has lost, and waits for the workers.
func (s *Scheduler) end(session *session) {
	workers := s.workersOf(session) // The list is complete, because no worker starts after the context has ended.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(session.ctx), shortPause(s.cfg.LeaseDuration))
	defer cancel()
	restoreSuspensions(ctx, workers)
	session.group.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range workers {
		s.stopWorker(w.job)
	}
	s.session = nil
}

// Check returns an error if a run has ignored its context's cancellation for a LeaseDuration. The job cannot run again until this process
// exits, so use Check as the liveness probe. It is a controller-runtime healthz.Checker, and does no I/O.
func (s *Scheduler) Check(*http.Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session == nil {
		return nil
	}
	return s.session.check()
}

// Start calls Run, so that a Scheduler can be added to a controller-runtime manager.
func (s *Scheduler) Start(ctx context.Context) error { return s.Run(ctx) }

// NeedLeaderElection returns false: every replica can run a tick, even while the manager has no leader.
func (s *Scheduler) NeedLeaderElection() bool { return false }
