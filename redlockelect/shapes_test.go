package redlockelect

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// shape is how a program works and stops.
type shape struct {
	name string

	ignoresContext bool          // Only the exit of the process ends the work.
	windsDown      time.Duration // The work goes on for this long after the end of its context.
	leavesCallback bool          // OnStartedLeading returns at once.
	leavesItems    bool          // OnStartedLeading returns when its context ends, and its workers go on.
	exits          bool          // OnStoppedLeading ends the process.
}

var shapes = []shape{
	{name: "stops at once, and exits", exits: true},
	{name: "follows its context", windsDown: 2 * time.Second},
	{name: "follows its context, and exits", windsDown: 2 * time.Second, exits: true},
	{name: "needs a moment, and exits", windsDown: 300 * time.Millisecond, exits: true},
	{name: "sample-controller", ignoresContext: true, leavesItems: true, exits: true},
	{name: "ignores its context", ignoresContext: true, exits: true},
	{name: "ignores its context, and outlives its callback", ignoresContext: true, leavesCallback: true, exits: true},
	{name: "outlives its callback", windsDown: 2 * time.Second, leavesCallback: true},
}

// program is a leader of one shape. Each channel gets the time of its event.
type program struct {
	shape
	stopWork                     func()
	told, heardStop, workStopped chan time.Time
}

func newProgram(s shape) *program {
	return &program{shape: s, told: make(chan time.Time, 1), heardStop: make(chan time.Time, 1), workStopped: make(chan time.Time, 1)}
}

func (g *program) configure(p *process) {
	alive, die := context.WithCancel(context.Background())
	g.stopWork = die
	begin := p.config.Callbacks.OnStartedLeading
	work := func(ctx context.Context) {
		context.AfterFunc(ctx, func() {
			if g.told <- time.Now(); !g.ignoresContext {
				time.AfterFunc(g.windsDown, die)
			}
		})
		go begin(ctx)
		<-alive.Done()
		g.workStopped <- time.Now()
	}
	p.config.Callbacks.OnStartedLeading = work
	if g.leavesCallback {
		p.config.Callbacks.OnStartedLeading = func(ctx context.Context) { go work(ctx) }
	}
	if g.leavesItems {
		p.config.Callbacks.OnStartedLeading = func(ctx context.Context) {
			go work(ctx)
			<-ctx.Done()
		}
	}
	p.config.Callbacks.OnStoppedLeading = func() {
		if g.heardStop <- time.Now(); g.exits {
			p.kill()
			die()
		}
	}
}

type ending string

const (
	isRefused  ending = "refused"
	hangs      ending = "hangs"
	isIsolated ending = "hangs, and lacks Redis"
	isAsked    ending = "step-down"
	isStopped  ending = "SIGTERM"
)

// outcome has the times since the ending began.
type outcome struct{ told, heardStop, workStopped, next time.Duration }

func (o outcome) String() string {
	return fmt.Sprintf("told at %v, heard at %v, stopped at %v, followed at %v", o.told, o.heardStop, o.workStopped, o.next)
}

func (w *world) endLeader(s shape, hasReleaseOnCancel bool, how ending) outcome {
	g := newProgram(s)
	first := w.startLeader(g.configure, func(p *process) { p.config.ReleaseOnCancel = hasReleaseOnCancel })
	w.start('b')
	time.Sleep(w.lease)
	begin := time.Now()
	switch how {
	case isRefused:
		first.by.lacksAPI.Store(true)
	case hangs:
		first.by.linkHangs.Store(true)
	case isIsolated:
		first.by.linkHangs.Store(true)
		first.by.toRedis.Silence()
	case isAsked:
		if err := first.by.manager.RequestRelease(w.t.Context(), candidate.KeysOf("ns", "name").Lease); err != nil {
			w.t.Fatal(err)
		}
	case isStopped:
		if hasReleaseOnCancel { // client-go demands that of the program.
			g.stopWork()
		}
		first.by.cancel()
	}
	_, next := w.nextTerm()
	return outcome{(<-g.told).Sub(begin), (<-g.heardStop).Sub(begin), (<-g.workStopped).Sub(begin), next}
}

// longestWait returns how long the next leader may begin after the last one was told to stop.
func (d durations) longestWait(s shape, hasReleaseOnCancel bool, how ending) time.Duration {
	poll := time.Duration(meanJitter * float64(d.retry))
	returns := s.leavesItems || !s.ignoresContext && !s.leavesCallback // OnStartedLeading returns after the end of its context.
	switch {
	case how == isStopped && hasReleaseOnCancel:
		return atOnce
	case how == isStopped, how == isIsolated:
		return d.lease + poll
	case how == isAsked && returns:
		return s.windsDown + atOnce
	case how == isAsked && !s.leavesCallback:
		return d.lease + poll
	case returns && !s.exits:
		return s.windsDown + d.retry/5
	default:
		return d.margin()*11/10 + poll + time.Second
	}
}

// longestDelay returns how long OnStoppedLeading may follow the end of the context.
func (d durations) longestDelay(s shape, how ending) time.Duration {
	switch {
	case how == isAsked && s.ignoresContext && !s.leavesCallback && !s.leavesItems:
		return d.margin() + atOnce
	case how == isAsked && !s.leavesCallback:
		return s.windsDown + atOnce
	case how == isAsked, how == isStopped:
		return atOnce
	default:
		return 0
	}
}

// atOnce covers a few requests to the API server.
const atOnce = 100 * time.Millisecond

func (d durations) margin() time.Duration { return d.lease - d.renew }

func TestNextLeaderNeverBeginsUnderRunningWork(t *testing.T) {
	for _, s := range shapes {
		for _, hasReleaseOnCancel := range []bool{true, false} {
			for _, how := range []ending{isRefused, hangs, isIsolated, isAsked, isStopped} {
				for _, d := range []durations{usual, slow} {
					t.Run(fmt.Sprintf("%s/ReleaseOnCancel %t/%s/%v", s.name, hasReleaseOnCancel, how, d.lease), func(t *testing.T) {
						checkEnding(t, d, s, hasReleaseOnCancel, how)
					})
				}
			}
		}
	}
}

func checkEnding(t *testing.T, d durations, s shape, hasReleaseOnCancel bool, how ending) {
	var ours, lease outcome
	inWorld(t, d, func(w *world) { ours = w.endLeader(s, hasReleaseOnCancel, how) })
	if how != isAsked {
		inWorld(t, d, func(w *world) {
			w.isStock = true
			lease = w.endLeader(s, hasReleaseOnCancel, how)
		})
	}
	t.Logf("with Redis: %v; with a Lease: %v", ours, lease)
	if ours.next < ours.workStopped {
		t.Errorf("two leaders work for %v", ours.workStopped-ours.next)
	}
	if late := ours.heardStop - ours.told; late > d.longestDelay(s, how) {
		t.Errorf("OnStoppedLeading follows the end of the context after %v", late)
	}
	if wait := ours.next - ours.told; wait > d.longestWait(s, hasReleaseOnCancel, how) {
		t.Errorf("the next leader begins %v after the end of the context", wait)
	}
}

func TestWorkThatWeCannotSeeGetsTheMarginOfClientGo(t *testing.T) {
	for _, how := range []ending{isRefused, isAsked} {
		inWorld(t, usual, func(w *world) {
			got := w.endLeader(shape{windsDown: time.Second, leavesCallback: true}, true, how)
			if wait := got.next - got.told; wait < w.margin() {
				w.t.Errorf("%s: the next leader begins after %v", how, wait)
			}
		})
	}
}

func TestRequestedStepDownWaitsLongerForACallbackThatRuns(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		got := w.endLeader(shape{windsDown: 12 * time.Second}, true, isAsked)
		if wait := got.next - got.workStopped; wait < 0 || wait > time.Second {
			w.t.Errorf("the next leader begins %v after the work has stopped", wait)
		}
	})
}
