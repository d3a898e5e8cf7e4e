package redlock

import (
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// settler releases leases on its node in the background, where that could not be done at once. A SET may reach a server
// long after its sender has given up. The settler sends releases until one proves that nothing can arrive any more, or
// until the key must have expired. It has one goroutine, while there is something to settle.
type settler struct {
	node  *transport.Node
	index int // index is the position of the node in Manager.peers.

	mu        sync.Mutex
	pending   map[*lease]*pendingRelease
	leftovers map[string][]*lease // Each key has those of its pending leases that are leftovers.
	running   bool                // The goroutine is running.
}

// maxPendingReleases bounds the memory that a node which does not answer can hold.
const maxPendingReleases = 10_000

const (
	// maxTransit is how long after its TTL a command may still arrive. After an outage TCP repeats what was not acknowledged, at
	// growing intervals, even on a connection that the client has closed. New connections work much earlier.
	maxTransit = time.Minute

	// lateReleaseInterval is the longest time between two releases of a lease that must have expired.
	lateReleaseInterval = 5 * time.Second
)

// pendingRelease says when a lease is released again.
type pendingRelease struct {
	interval            time.Duration
	remaining           time.Duration // This much of the interval is left.
	answeredSinceExpiry bool          // The node has answered a release after everything must have expired.
	isLeftover          bool          // See leftover.go.
}

// interval returns the shortest time between two releases of a lease.
func (s *settler) interval() time.Duration { return max(s.node.Timeout/2, time.Millisecond) }

func (s *settler) add(l *lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addLocked(l)
}

// addLeftover is add after a fault, when l may keep the key from the next attempt of this process.
func (s *settler) addLeftover(l *lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addLocked(l)
	if d := s.pending[l]; d != nil && !d.isLeftover {
		d.isLeftover = true
		s.leftovers[l.lock.key] = append(s.leftovers[l.lock.key], l)
	}
}

// addLocked leaves the key to expire if too many leases are pending, or if the Manager is closed.
func (s *settler) addLocked(l *lease) {
	if s.pending == nil {
		s.pending, s.leftovers = make(map[*lease]*pendingRelease), make(map[string][]*lease)
	}
	if _, known := s.pending[l]; known || len(s.pending) >= maxPendingReleases {
		return
	}
	if s.running = s.running || s.node.Spawn(s.run); s.running {
		s.pending[l] = &pendingRelease{interval: s.interval(), remaining: s.interval()}
	}
}

func (s *settler) removeLocked(l *lease) {
	if d, key := s.pending[l], l.lock.key; d != nil && d.isLeftover {
		others := slices.Clone(s.leftovers[key]) // Callers of leftoversAt may still read the list.
		s.leftovers[key] = slices.DeleteFunc(others, func(other *lease) bool { return other == l })
		if len(s.leftovers[key]) == 0 {
			delete(s.leftovers, key)
		}
	}
	delete(s.pending, l)
}

// leftoversAt returns the present leftovers with this key. The caller must not change the list.
func (s *settler) leftoversAt(key string) []*lease {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leftovers[key]
}

func (s *settler) run() {
	for backoff.Sleep(s.node.Closing, s.interval()) {
		for _, due := range s.splitByServer(s.due()) {
			if s.settle(due[:1]) { // The first release shows whether the server answers at all.
				s.settle(due[1:])
			}
		}
		if s.stopIfDone() {
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running, s.pending, s.leftovers = false, nil, nil
}

// splitByServer returns the leases whose keys are on the same server together. Only a Cluster has several servers.
func (s *settler) splitByServer(leases []*lease) map[*redis.Client][]*lease {
	by := make(map[*redis.Client][]*lease)
	for _, l := range leases {
		primary := s.node.PrimaryOf(l.lock.key)
		by[primary] = append(by[primary], l)
	}
	return by
}

// due returns the leases that are to be released now. One that must have expired is still released, for maxTransit: a SET that
// is executed later would keep the key for another TTL. No answer proves that none will come: it can be on its way on another
// connection, or wait there while its server is frozen.
func (s *settler) due() (now []*lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for l, d := range s.pending {
		switch {
		case !l.mayExist(s.index): // The commands of the lease have not created the key there.
			s.removeLocked(l)
		case l.sinceExpiry(s.index) > maxTransit:
			s.removeLocked(l)
		case l.sinceExpiry(s.index) >= 0 && !d.answeredSinceExpiry:
			now = append(now, l)
		default:
			if d.remaining -= s.interval(); d.remaining <= 0 {
				now = append(now, l)
			}
		}
	}
	return now
}

// settle releases leases once, all at the same time, and reports whether the node answered in time.
func (s *settler) settle(leases []*lease) bool {
	answers := make(chan bool, len(leases))
	for _, l := range leases {
		s.release(l, answers)
	}
	timer := time.NewTimer(s.node.AnswerTimeout())
	defer timer.Stop()
	for range leases {
		select {
		case ok := <-answers:
			if !ok {
				return false
			}
		case <-timer.C:
			return false
		case <-s.node.Closing.Done():
			return false
		}
	}
	return true
}

// release sends a release of l, and tells answers whether the node has answered.
func (s *settler) release(l *lease, answers chan<- bool) {
	i := s.index
	create := l.createState(i)
	c := &transport.Command{Ctx: s.node.Closing, Node: i, SendBefore: time.Now().Add(s.node.AnswerTimeout())}
	l.prepareRelease(c)
	c.Handler = transport.HandlerFunc(func(_ *transport.Command, v any, err error) {
		report, _ := wire.ParseReport(v)
		answered, deleted := err == nil || transport.IsReply(err), report.Result == int64(1)
		if answered {
			s.update(l, l.releaseAnswered(i, create, deleted && (create != createPending || l.stopRepeats(i, s.node)), err))
		}
		answers <- answered
	})
	s.node.Submit(c)
}

// update records an answer to a release of l, and removes l if it is settled. Otherwise the next release comes after twice
// the time. After the expiry these times begin anew.
func (s *settler) update(l *lease, settled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.pending[l]
	switch {
	case settled:
		s.removeLocked(l)
		return
	case d == nil:
		return
	case l.sinceExpiry(s.index) < 0:
		d.interval *= 2
	case !d.answeredSinceExpiry:
		d.answeredSinceExpiry = true
		d.interval = s.interval()
	default:
		d.interval = min(2*d.interval, lateReleaseInterval)
	}
	d.remaining = d.interval
}

// stopIfDone reports whether nothing is left to settle. Then the goroutine must end, and the next add starts another
// one.
func (s *settler) stopIfDone() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = len(s.pending) > 0
	return !s.running
}
