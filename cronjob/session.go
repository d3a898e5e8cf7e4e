package cronjob

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/runs"
)

// A worker that has nothing to do has no goroutine. Its alarm, a notice from Redis or an edit wakes it, and puts it into the queue of
// the session. The session gives each worker in the queue a goroutine, but only to maxSteps at once, so that thousands of jobs on one
// tick do not time out together. A worker whose step begins a run keeps its goroutine, and makes room for the next.

const maxSteps = 128

// session is one call of Scheduler.Run.
type session struct {
	ctx    context.Context // no run begins after its end
	stop   context.CancelCauseFunc
	work   context.Context // of the runs
	group  sync.WaitGroup
	byName map[string]*worker // guarded by Scheduler.mu
	queued chan struct{}      // holds a token when the queue has grown

	mu      sync.Mutex
	queue   []*worker
	running map[*worker]struct{} // those in a run, also of removed jobs
}

func newSession(ctx context.Context, stop context.CancelCauseFunc, work context.Context) *session {
	return &session{
		ctx: ctx, stop: stop, work: work,
		byName: make(map[string]*worker), queued: make(chan struct{}, 1), running: make(map[*worker]struct{}),
	}
}

// activity says whether a worker has a goroutine.
type activity uint8

const (
	resting activity = iota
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
	case resting:
		w.activity = queued
		w.session.enqueue(w)
	case active:
		signal(w.woken)
	}
}

// stop lets the worker begin no more runs. One that is active ends when its step or run has.
func (w *worker) stop() {
	w.cancel()
	if w.become(ended, resting, queued) {
		w.end()
	}
}

// become changes the activity if it is one of from, and reports whether it was.
func (w *worker) become(to activity, from ...activity) bool {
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
			if w.become(active, queued) {
				s.group.Go(func() { w.serve(steps) })
			} else {
				<-steps
			}
		}
	}
}

// serve takes one step with a place in steps, and then makes the run that this may have begun.
func (w *worker) serve(steps <-chan struct{}) {
	term := w.step()
	<-steps
	if term != nil {
		w.session.noteRunning(w, true)
		w.run(term)
		w.session.noteRunning(w, false)
	}
	if w.ctx.Err() == nil {
		w.rest()
	}
	w.become(resting, active)
	if w.ctx.Err() != nil {
		w.stop()
	}
	select {
	case <-w.woken:
		w.wake()
	default:
	}
}

func (s *session) noteRunning(w *worker, isRunning bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isRunning {
		s.running[w] = struct{}{}
	} else {
		delete(s.running, w)
	}
}

// check returns the error of a run that does not end.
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

// restoreSuspensions is the last act of a session. Redis may have lost a suspension without a notice, and the replica that comes next
// would not know of it.
func restoreSuspensions(ctx context.Context, workers []*worker) {
	for _, w := range workers {
		if f := w.snapshot(); f.mayRequest && f.requests.Suspension.IsOn && ctx.Err() == nil {
			request := runs.Publish(runs.Control{Suspension: f.requests.Suspension})
			_ = w.redis.Send(ctx, request, f.job().Since) // it writes only if the suspension is missing
		}
	}
}
