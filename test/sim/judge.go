package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// judge records who holds what, and reports violations.
type judge struct {
	w *world

	mu          sync.Mutex
	tenures     []*tenure // those not left yet
	highest     uint64    // fencing token
	lastDeleted time.Time // by an administrator
	lastGone    time.Time // a process that may have left something behind
	lastEntered time.Time
	strays      []stray                 // by node
	stored      map[string]proclamation // the latest, by the identity of its leader
	found       []string
}

// tenure is one acquisition, until its candidate has released or lost it.
type tenure struct {
	process *process
	began   time.Time // no later than the first send
	entered time.Time // when the candidate had it
	token   string    // what a majority of the nodes had when it was entered
	fence   uint64
	holds   func() bool // whether the candidate thinks that it holds the lease

	lock *redlock.Lock // of a locker
	lost <-chan struct{}

	term     context.Context // of an elector's work
	stopped  bool            // OnStoppedLeading was called
	returned bool            // OnStartedLeading has returned
}

func newJudge(w *world) *judge {
	return &judge{w: w, strays: make([]stray, w.plan.nodes), stored: make(map[string]proclamation)}
}

// fault records a violation. The caller holds the mutex.
func (j *judge) fault(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	j.w.note("FAULT: %s", text)
	j.found = append(j.found, text)
}

func (j *judge) report(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.fault(format, args...)
}

// entered is called when an acquisition has returned, or a term has begun.
func (j *judge) entered(t *tenure) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if t.process.dead.Load() {
		t.stopped = true
		return
	}
	for _, other := range j.tenures {
		if other.process == t.process {
			j.fault("%s begins a term before the work of its last one has ended", t.process.name)
		}
	}
	t.token, t.entered = j.w.majority(), time.Now()
	j.tenures = append(j.tenures, t)
	j.lastEntered = time.Now()
	if t.fence == 0 && j.w.plan.fenced() {
		j.fault("%s got no token", t.process.name)
	}
	if t.fence != 0 && t.fence <= j.highest && j.isExclusive(t) && t.holds() {
		j.fault("%s got token %d, and %d is known", t.process.name, t.fence, j.highest)
	}
	j.highest = max(j.highest, t.fence)
	j.examine()
}

// left is called before a locker releases its lease.
func (j *judge) left(p *process) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.drop(func(t *tenure) bool { return t.process == p })
}

// gone is called before a process crashes. What it does afterwards is not visible to others.
func (j *judge) gone(p *process) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lastGone = time.Now()
	j.drop(func(t *tenure) bool { return t.process == p })
}

func (j *judge) drop(which func(*tenure) bool) { j.tenures = slices.DeleteFunc(j.tenures, which) }

// stopped is OnStoppedLeading.
func (j *judge) stopped(p *process) {
	p.note("has stopped leading")
	j.mu.Lock()
	defer j.mu.Unlock()
	if p.dead.Load() {
		return
	}
	t := j.term(p)
	if t == nil || t.stopped {
		j.fault("%s stopped leading twice, or what it never began", p.name)
		return
	}
	if t.term.Err() == nil {
		j.fault("%s stopped leading, and its work may go on", p.name)
	}
	if p.elector.IsLeader() {
		j.fault("%s stopped leading, and calls itself the leader", p.name)
	}
	t.stopped = true
	j.close(t)
}

// returned is called when OnStartedLeading returns.
func (j *judge) returned(t *tenure) {
	j.mu.Lock()
	defer j.mu.Unlock()
	t.returned = true
	j.close(t)
}

// close removes a term that has ended completely.
func (j *judge) close(t *tenure) {
	if t.stopped && t.returned {
		j.drop(func(other *tenure) bool { return other == t })
	}
}

// term returns the current term of an elector.
func (j *judge) term(p *process) *tenure {
	for _, t := range j.tenures {
		if t.process == p {
			return t
		}
	}
	return nil
}

// steppedDown is called after a successful StepDown.
func (j *judge) steppedDown(p *process) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if t := j.term(p); t != nil && errors.Is(context.Cause(t.term), election.ErrSteppedDown) {
		j.fault("%s has stepped down, and its term is not over: stopped %v, returned %v", p.name, t.stopped, t.returned)
	}
}

// ran is called when Run has returned.
func (j *judge) ran(p *process, err error) {
	p.note("takes no part any more: %v", err)
	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil {
		j.fault("%s: Run says %v", p.name, err)
	}
	if t := j.term(p); t != nil {
		j.fault("%s has ended, and its term has not: stopped %v, returned %v", p.name, t.stopped, t.returned)
	}
}

// proclaimed is called when Proclaim has returned nil. From then on nobody reads an older value in the same term.
func (j *judge) proclaimed(p *process, epoch, value uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stored[p.name] = proclamation{epoch, value, time.Now()}
}

// proclamation is a value that a leader has proclaimed, and when it was stored.
type proclamation struct {
	epoch, value uint64
	at           time.Time
}

// observation is what OnLeader was called with, and the value that its next call must have at least if the term is the same.
type observation struct {
	election.Leader
	next uint64
}

// observed is OnLeader. The value must be one of this leader and of this term.
func (j *judge) observed(p *process, l election.Leader) {
	last := p.seen
	p.seen = observation{Leader: l}
	if l.Identity == "" || l.Identity == candidate.UnknownHolder { // nobody, or a candidate that uses redlock by itself
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	var identity string
	var epoch, value uint64
	if l.Advertised != l.Identity { // it has proclaimed
		if _, err := fmt.Sscan(l.Advertised, &identity, &epoch, &value); err != nil || identity != l.Identity {
			j.fault("%s observed leader %q with the value %q", p.name, l.Identity, l.Advertised)
			return
		}
	}
	if !j.w.plan.fenced() {
		return
	}
	if value > 0 && epoch != l.Epoch {
		j.fault("%s observed the value %q in epoch %d", p.name, l.Advertised, l.Epoch)
	}
	if last.Identity == l.Identity && last.Epoch == l.Epoch && value < last.next && !j.w.plan.forgetful { // a rollback undoes Proclaim
		j.fault("%s observed the value %q after value %d was stored", p.name, l.Advertised, last.next)
	}
	if s := j.stored[l.Identity]; s.epoch == l.Epoch && s.at.Before(time.Now()) { // the next read begins later
		p.seen.next = s.value
	}
}

// deleted is called before an administrator deletes the lease. Earlier acquisitions may then fail the usual checks.
func (j *judge) deleted() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lastDeleted = time.Now()
}

func (j *judge) trusted(t *tenure) bool { return t.began.After(j.lastDeleted) }

// isExclusive reports whether t must be the only tenure, with the highest token.
func (j *judge) isExclusive(t *tenure) bool { return j.w.plan.forgetful || j.trusted(t) }

// floor returns what a protected resource would: the highest token.
func (j *judge) floor(context.Context) (uint64, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.highest, nil
}
