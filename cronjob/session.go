package cronjob

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// An idle worker has no goroutine. Its alarm, a notice from Redis or an edit puts the worker into the queue of the session. The session
// starts a goroutine for each queued worker. At most maxSteps workers take a step at once, so that thousands of jobs on one tick do not
// time out together. A worker that begins a run keeps its goroutine, but no longer counts against maxSteps.

const maxSteps = 128

// session is one call of Scheduler.Run.
type session struct {
	// ctx ends when no more runs may begin.
	ctx  context.Context
	stop context.CancelCauseFunc
	// work is the parent context of the runs. It outlasts ctx by the grace period.
	work  context.Context
	group sync.WaitGroup
	// byName is guarded by Scheduler.mu.
	byName map[string]*worker
	queued chan struct{}
	// persisting has a token for each request that is being repeated.
	persisting chan struct{}

	mu    sync.Mutex
	queue []*worker
	// running has the workers that are in a run, even if their job was removed.
	running map[*worker]struct{}
}

func newSession(ctx context.Context, stop context.CancelCauseFunc, work context.Context) *session {
	return &session{
		ctx: ctx, stop: stop, work: work,
		byName: make(map[string]*worker), queued: make(chan struct{}, 1), running: make(map[*worker]struct{}),
		persisting: make(chan struct{}, maxPersisting),
	}
}

// activity says whether a worker has a goroutine.
type activity uint8

const (
	idle activity = iota
	queued
	active
	ended
)

// newWorker returns a worker that does nothing before start.
func (s *Scheduler) newWorker(j Job) *worker {
	name := s.cfg.Namespace + "/" + j.Name
	log := s.cfg.Logger.WithValues("job", name)
	first := newVersion(j, name, s.cfg.Identity, s.wallTime())
	return &worker{
		job: j.Name, name: name, s: s, session: s.session, redis: s.settings.NewJob(j.Name, log), log: log,
		woken: make(chan struct{}, 1), ended: make(chan struct{}), activity: queued, isStale: true,
		facts: facts{versions: []version{first}, identity: s.cfg.Identity, leaseDuration: s.cfg.LeaseDuration},
	}
}

func (w *worker) start() {
	w.ctx, w.cancel = context.WithCancel(w.session.ctx)
	w.alarm, w.notices = time.AfterFunc(maxSleep, w.wake), w.redis.Subscribe(w.wake)
	w.session.enqueue(w)
}

// wake lets the worker take another step. It does not block.
func (w *worker) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch w.activity {
	case idle:
		w.activity = queued
		w.session.enqueue(w)
	case active:
		signal(w.woken)
	}
}

// stop keeps the worker from beginning more runs. An active worker ends after its current step or run.
func (w *worker) stop() {
	w.cancel()
	if w.transition(ended, idle, queued) {
		w.end()
	}
}

// transition sets the activity if the current activity is among from. It reports whether it has done so.
func (w *worker) transition(to activity, from ...activity) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(from, w.activity) {
		return false
	}
	w.activity = to
	return true
}

func (w *worker) end() {
	w.alarm.Stop()
	w.notices.Close()
	close(w.ended)
}

func (s *session) enqueue(w *worker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = append(s.queue, w)
	signal(s.queued)
}

func (s *session) takeQueue() []*worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.queue
	s.queue = nil
	return queue
}

// dispatch serves the queue until the session ends.
func (s *session) dispatch() {
	steps := make(chan struct{}, maxSteps)
	for {
		select {
		case <-s.queued:
		case <-s.ctx.Done():
			return
		}
		for _, w := range s.takeQueue() {
			select {
			case steps <- struct{}{}:
			case <-s.ctx.Done():
				return
			}
			if w.transition(active, queued) {
				s.group.Go(func() { w.serve(steps) })
			} else {
				<-steps
			}
		}
	}
}

// serve takes one step, and frees the worker's slot in steps. If the step has recorded a run, serve then executes the run.
func (w *worker) serve(steps <-chan struct{}) {
	term := w.step()
	<-steps
	if term != nil {
		w.session.recordRunning(w, true)
		w.run(term)
		w.session.recordRunning(w, false)
	}
	if w.ctx.Err() == nil {
		w.setAlarm()
	}
	w.transition(idle, active)
	if w.ctx.Err() != nil {
		w.stop()
	}
	select {
	case <-w.woken:
		w.wake()
	default:
	}
}

func (s *session) recordRunning(w *worker, isRunning bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isRunning {
		s.running[w] = struct{}{}
	} else {
		delete(s.running, w)
	}
}

// check returns an error if any run ignores the end of its context.
func (s *session) check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.running {
		if err := w.check(); err != nil {
			return err
		}
	}
	return nil
}

// restoreSuspensions writes back lost suspensions when a session ends. Redis may have lost a suspension without a notice, and the next
// replica would not know that the job is suspended.
func restoreSuspensions(ctx context.Context, workers []*worker) {
	for _, w := range workers {
		if f := w.snapshot(); f.mayRequest && f.requests.Suspension.IsOn && ctx.Err() == nil {
			request := runs.Publish(runs.Control{Suspension: f.requests.Suspension})
			_ = w.redis.Send(ctx, request, f.job().Since) // Send writes only if the suspension is missing.
		}
	}
}
