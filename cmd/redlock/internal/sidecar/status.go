package sidecar

import (
	"context"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

// State is the state of this candidate.
type State string

const (
	// Following means that this candidate does not lead. If it led before, the lease is lost, and another candidate may lead.
	Following State = "following"

	// Leading means that the work of this candidate may run.
	Leading State = "leading"

	// Stopping means that this candidate still leads, and its work must end.
	Stopping State = "stopping"
)

// Status is the body of GET / and the data of every event.
type Status struct {
	// Name is the identity of the leader, or "" if there is none. The old leader-elector container used the same name.
	// It equals Identity only if this candidate leads: another process with that identity has namesakeSuffix after it.
	Name string `json:"name"`

	// Identity is that of this candidate.
	Identity string `json:"identity"`

	State State `json:"state"`

	// Epoch is that of the leader's term. There is none in Redlock mode without quorum fencing.
	Epoch uint64 `json:"epoch,omitempty"`

	// Since is when that term began, by the leader's clock, in whole seconds.
	Since time.Time `json:"since,omitzero"`

	// Advertised is the text that the leader publishes, such as its address.
	Advertised string `json:"advertised,omitempty"`

	// Rank is the leader's. That of this candidate stays the same for its whole term, and must: programs end their work at every
	// event that follows "leading".
	candidate.Rank
}

// namesakeSuffix keeps a program that compares Status.Name with its host name from working while another process leads.
const namesakeSuffix = " (another process)"

const (
	maxUnread = 64  // A reader is disconnected when it falls behind by more changes than this.
	maxRemote = 100 // At most this many readers may be on other machines.
)

// board has the current Status, and sends every change to its readers. It is safe for concurrent use.
type board struct {
	mu sync.Mutex

	// status and term change together. A reader that sees a new term in the status may report at once that its work is done, and
	// that report needs the term.
	status Status
	term   *term

	readers    map[chan Status]*reader
	attendance attendance
	unread     chan struct{} // unread is closed while there is no reader that may work.
}

// term is one term of this candidate. Calling done reports the end of its work, and cancels ended.
type term struct {
	epoch uint64
	done  context.CancelFunc
	ended context.Context
}

type reader struct {
	role   role
	cutOff bool // The reader was too slow, so its channel is closed.
}

func newBoard(identity string, requireReader bool) *board {
	b := &board{
		status:     Status{Identity: identity, State: Following},
		readers:    make(map[chan Status]*reader),
		attendance: attendance{readers: make(map[role]int), isScript: requireReader},
		unread:     make(chan struct{}),
	}
	close(b.unread)
	return b
}

func (b *board) read() Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.status
}

// follow returns the Status and a channel with every change from now on. The channel is closed when its reader is too slow.
// The reader calls unfollow when it has gone. If there are too many readers on other machines, ok is false.
func (b *board) follow(r role) (st Status, changes chan Status, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r == remote && b.attendance.readers[remote] == maxRemote {
		return st, nil, false
	}
	if r.mayWork() && b.attendance.count(role.mayWork) == 0 {
		b.unread = make(chan struct{})
	}
	b.attendance.arrive(r)
	changes = make(chan Status, maxUnread)
	b.readers[changes] = &reader{role: r}
	return b.status, changes, true
}

func (b *board) unfollow(changes chan Status) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.readers[changes].role
	delete(b.readers, changes)
	b.attendance.leave(r)
	if r.mayWork() && b.attendance.count(role.mayWork) == 0 {
		close(b.unread)
	}
}

// isProgram reports whether a reader with this role is taken for the program.
func (b *board) isProgram(r role) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.attendance.isProgram(r)
}

// lastRead reports whether the program reads the events, and when it has last left, if ever.
func (b *board) lastRead() (read bool, left time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.attendance.count(b.attendance.isProgram) > 0, b.attendance.left
}

// recordDone records that somebody has reported the end of a term's work.
func (b *board) recordDone() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.attendance.recordDone()
}

// withoutReaders returns a channel that is closed when there are no more readers that may work.
func (b *board) withoutReaders() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unread
}

// observe records another leader.
func (b *board) observe(l election.Leader) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.status.State == Following {
		b.set(Following, l)
	}
}

// lead announces a term of this candidate. It returns nil instead if ctx, the context of the work, has ended.
func (b *board) lead(ctx context.Context, l election.Leader) *term {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil { // b.end has been called, or will be.
		return nil
	}
	ended, done := context.WithCancel(context.Background())
	b.term = &term{epoch: l.Epoch, done: done, ended: ended}
	b.set(Leading, l)
	return b.term
}

// latestTerm returns the term that was announced last, or nil.
func (b *board) latestTerm() *term {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.term
}

// stop records that the term of this candidate is going to end, if it has not ended.
func (b *board) stop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.status.State == Leading {
		b.status.State = Stopping
		b.publish()
	}
}

// end records that this candidate no longer leads.
func (b *board) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.status.State != Following {
		b.set(Following, election.Leader{})
	}
}

func (b *board) set(state State, l election.Leader) {
	next := Status{
		Name: l.Identity, Identity: b.status.Identity, State: state, Epoch: l.Epoch, Since: l.Since.UTC(), Advertised: l.Advertised,
		Rank: candidate.Rank{Priority: l.Priority, Unable: l.Unable, Pinned: l.Pinned},
	}
	if next != b.status {
		b.status = next
		b.publish()
	}
}

func (b *board) publish() {
	for changes, r := range b.readers {
		if r.cutOff {
			continue
		}
		select {
		case changes <- b.status:
		default: // A reader must not miss a change without noticing.
			close(changes)
			r.cutOff = true
		}
	}
}
