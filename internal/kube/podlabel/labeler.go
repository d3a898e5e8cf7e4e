package podlabel

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const (
	checkInterval = 10 * time.Second // of a leader, whose label somebody may remove
	firstRetry    = 100 * time.Millisecond
	longestRetry  = 5 * time.Second
)

// Labeler updates the label of the Pod when leadership changes.
type Labeler struct {
	label  Label
	leads  func() bool // by the clock
	logger logr.Logger

	saysForbidden, saysNoPod, saysOtherValue sync.Once

	mu   sync.Mutex
	goal *goal
}

// goal is what the Pod should look like, until that changes.
type goal struct {
	isLabelled bool
	replaced   chan struct{}
	reached    *signal // the API server has confirmed it
	tried      *signal // an attempt has ended, well or not
}

func newGoal(isLabelled bool) *goal {
	return &goal{isLabelled: isLabelled, replaced: make(chan struct{}), reached: newSignal(), tried: newSignal()}
}

// signal is a channel that may be closed more than once.
type signal struct {
	done  <-chan struct{}
	raise func()
}

func newSignal() *signal {
	done := make(chan struct{})
	return &signal{done: done, raise: sync.OnceFunc(func() { close(done) })}
}

// NewLabeler returns a Labeler. Its Run first removes the label, which an earlier process in this Pod may have left.
func NewLabeler(l Label, leads func() bool, logger logr.Logger) (*Labeler, error) {
	if err := l.validate(); err != nil {
		return nil, err
	}
	return &Labeler{label: l, leads: leads, logger: logger.WithValues("pod", l.Pod, "label", l.Key+"="+l.Value), goal: newGoal(false)}, nil
}

// Set sets whether the Pod should have the label. It returns a channel that is closed when the API server has confirmed that.
// A nil *Labeler confirms at once.
func (l *Labeler) Set(isLabelled bool) (confirmed <-chan struct{}) {
	if l == nil {
		nothing := make(chan struct{})
		close(nothing)
		return nothing
	}
	return l.aim(isLabelled).reached.done
}

// Remove is Set(false) for those who do not wait for retries. Its channel is closed after the first attempt, even if that fails.
func (l *Labeler) Remove() (tried <-chan struct{}) { return l.aim(false).tried.done }

func (l *Labeler) aim(isLabelled bool) *goal {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isLabelled != l.goal.isLabelled {
		close(l.goal.replaced)
		l.goal = newGoal(isLabelled)
	}
	return l.goal
}

// Run applies what Set wants until ctx ends.
func (l *Labeler) Run(ctx context.Context) {
	for ctx.Err() == nil {
		l.mu.Lock()
		g := l.goal
		l.mu.Unlock()
		l.pursue(ctx, g)
	}
}

// pursue returns when g is replaced, or ctx ends.
func (l *Labeler) pursue(ctx context.Context, g *goal) {
	for retry := firstRetry; ; {
		var again <-chan time.Time
		if err := l.apply(ctx, g.isLabelled); err != nil {
			if ctx.Err() == nil {
				l.logFailure(err, g, retry == firstRetry)
			}
			again = time.After(retry)
			retry = min(2*retry, longestRetry)
		} else {
			l.logger.V(1).Info("Label is up to date", "leader", g.isLabelled)
			g.reached.raise()
			retry = firstRetry
			if g.isLabelled {
				again = time.After(checkInterval)
			}
		}
		g.tried.raise()
		select {
		case <-again:
		case <-g.replaced:
			return
		case <-ctx.Done():
			return
		}
	}
}

// logFailure logs a mistake in the manifest once, and other failures once in a row.
func (l *Labeler) logFailure(err error, g *goal, isFirstInRow bool) {
	switch {
	case apierrors.IsForbidden(err):
		l.saysForbidden.Do(func() {
			l.logger.Error(err, "Label not changed: allow the verbs list and patch on the resource pods in this Pod's namespace; "+
				"the election works without them")
		})
	case apierrors.IsNotFound(err):
		l.saysNoPod.Do(func() {
			l.logger.Error(err, "Label not set: there is no such Pod; in a Pod, set "+podNameVariable+" and "+podNamespaceVariable)
		})
	case errors.Is(err, errOtherValue):
		l.saysOtherValue.Do(func() {
			l.logger.Error(err, "Label not set: a Deployment or another election may select the Pod by that value; "+
				"give the leader's label a key that nothing else uses")
		})
	case isFirstInRow:
		l.logger.Error(err, "Label not changed; trying again", "leader", g.isLabelled)
	}
}
