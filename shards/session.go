package shards

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/health"
	"github.com/ndyakov/go-redlock/internal/shardgroup"
	"github.com/ndyakov/go-redlock/redlock"
)

// maxMoving is how many shards a member hands over at a time, so that the next leaders can begin their work in between.
const maxMoving = 16

// session is the state of one call to Run. Only the goroutine of Run uses it.
type session struct {
	*Member
	membership *redlock.Membership
	cache      memberCache
	early      time.Time   // A new group waits for more members until this time, which is zero for other groups.
	announced  entry       // This entry was announced last.
	admitted   bool        // admit has decided that this member may work.
	waiting    bool        // This member waits until those with another number of shards have ended.
	unled      []time.Time // Each shard has had no known leader since this time. It is zero with a leader, or unless admitted.
	failing    bool        // The last announcement failed.
	refusals   *failures   // This member could not acquire the leases of these shards.

	highestEpoch uint64 // This is the highest epoch that the session has seen a member announce.

	warner *candidate.Warner // warner is nil if Config.Logger is set.

	health *health.Monitor
	unfit  error // unfit says why this member stays out of the elections, or is nil.
	stuck  bool  // The log has reported Work that does not stop.

	ctx   context.Context // Announcements use ctx. Once the member leaves, ctx is one that does not end.
	cause error           // cause says why the member leaves, or is nil.
	err   error           // Run returns err.
}

func newSession(m *Member) *session {
	return &session{
		Member:     m,
		membership: m.cfg.Manager.NewMembership(m.group),
		unled:      make([]time.Time, m.cfg.Shards),
		refusals:   newFailures(m.cfg.LeaseDuration),
		warner:     candidate.NewWarner(m.cfg.Logger, slog.String("group", m.cfg.Namespace+"/"+m.cfg.Name), m.cfg.LeaseDuration),
	}
}

// run refreshes the session every RetryPeriod, and after every alert, until ctx has ended and all shards are released.
func (s *session) run(ctx context.Context) error {
	s.ctx = ctx
	defer s.startHealthCheck(ctx)()
	alerts, stop := s.listen()
	defer stop()
	stopping := ctx.Done()
	for next := time.Now(); s.cause == nil || s.isRunning(); {
		select {
		case <-time.After(time.Until(next)):
			next = time.Now().Add(s.refresh())
		case <-alerts:
			// While announcements fail, the next attempt is near, and the alert may come from this member's own attempt.
			if !s.failing {
				next = time.Now().Add(s.refresh())
			}
		case <-s.wake:
			s.campaign()
			// Announce the change soon, together with others that may follow.
			if soon := time.Now().Add(s.cfg.RetryPeriod / 16); soon.Before(next) {
				next = soon
			}
		case <-stopping:
			s.leave(context.Cause(ctx))
			stopping, next = nil, time.Now()
		}
	}
	_ = s.announce() // The others learn that this member leads nothing.
	s.setView(view{})
	return s.err
}

// listen returns a channel with alerts: another member requests a shard, begins to leave, or has left.
func (s *session) listen() (alerts <-chan struct{}, stop func()) {
	const long = time.Hour // run refreshes every RetryPeriod in any case.
	watch := s.cfg.Manager.Watch(s.group)
	watch.Poll = long
	ctx, cancel := context.WithCancel(context.Background())
	heard := make(chan struct{}, 1)
	var listener sync.WaitGroup
	listener.Go(func() {
		for watch.Wait(ctx, long) == nil {
			notify(heard)
		}
	})
	return heard, func() {
		cancel()
		listener.Wait()
		watch.Close()
	}
}

// leave ends all work. The session then ends too.
func (s *session) leave(cause error) {
	s.ctx, s.cause = context.WithoutCancel(s.ctx), cause
	s.campaign()
}

// refresh announces this member, reads the entries of the others, and campaigns for the assigned shards. It returns the time until the
// next refresh.
func (s *session) refresh() time.Duration {
	s.checkHealth()
	for again := true; again; {
		if err := s.announce(); err != nil {
			return jittered(s.cfg.RetryPeriod / 8)
		}
		s.campaign()
		e := s.describe()
		s.recordLeads(e)
		again = s.hasRequest(e) || e.Waiting != s.announced.Waiting
	}
	next := time.Now().Add(jittered(s.cfg.RetryPeriod))
	s.readLate(s.view)
	s.replaceLowTerms(s.view)
	wait := min(time.Until(next), time.Until(s.cache.nextExpiry())+time.Millisecond)
	if s.isEarly() {
		wait = min(wait, time.Until(s.early))
	}
	return wait
}

// announce updates the entry of this member, reads those of the others, and assigns the shards.
func (s *session) announce() error {
	e := s.describe()
	s.recordLeads(e)
	alert := s.hasRequest(e) || e.Leaving && !s.announced.Leaving || s.cause != nil && !s.isRunning()
	members, err := s.membership.Announce(s.ctx, e.Encode(), s.cfg.LeaseDuration, alert)
	s.report(err)
	s.warner.RecordAttempt(cmp.Or(err, s.electionErr()))
	if err != nil {
		return err
	}
	if s.cache.heard.IsZero() { // The wait begins with the first answer, because Redis may have started after the members.
		s.early = time.Now().Add(s.cfg.RetryPeriod / 2)
	}
	s.announced = e
	s.cache.update(members, time.Now(), 2*s.cfg.RetryPeriod, s.cfg.LeaseDuration)
	s.admit(e)
	v := newView(s.cfg.Shards, s.cache.withShards(s.cfg.Shards), s.membership.ID())
	v.at = time.Now()
	if !s.admitted {
		v.assigned = nil
	}
	s.setView(v)
	s.recordTerms(v)
	if !v.isNew() {
		s.early = time.Time{}
	}
	for shard, leader := range v.leaders {
		if leader != nobody || !s.admitted {
			s.unled[shard] = time.Time{}
		} else if s.unled[shard].IsZero() {
			s.unled[shard] = time.Now()
		}
	}
	return nil
}

// admit decides whether this member may work. Members with different numbers of shards must not work at the same time, because a key
// would belong to two shards. If two such members start at once, the second to announce itself waits.
func (s *session) admit(announced entry) {
	others := s.cache.withOtherShards(s.cfg.Shards)
	if s.unfit != nil && !s.isRunning() || slices.ContainsFunc(others, announced.yieldsTo) {
		s.admitted = false
	}
	switch {
	case s.admitted:
	case len(others) > 0:
		if !s.waiting {
			s.logger.Info("Waiting for members with a different shard count to stop", "shards", s.cfg.Shards)
		}
		s.waiting = true
	case announced.Waiting:
		s.logger.Info("Members with a different shard count have stopped", "shards", s.cfg.Shards)
		s.waiting = false                                // This member announces the change before it is admitted.
		s.early = time.Now().Add(s.cfg.RetryPeriod / 16) // Other members that have waited begin now too.
	default:
		s.admitted = true
	}
}

// describe returns the current entry of this member.
func (s *session) describe() entry {
	e := shardgroup.Entry{Identity: s.cfg.Identity, Shards: s.cfg.Shards, Leaving: s.cause != nil || s.unfit != nil, Waiting: s.waiting}
	mayRequest := !s.failures.has(anyShard) && !s.refusals.has(anyShard)
	for shard, c := range s.candidates {
		if s.failures.has(shard) || s.refusals.has(shard) {
			e.Failed = append(e.Failed, shard)
		}
		switch {
		case c.isLeading():
			e.Leads, e.Epoch = append(e.Leads, shard), max(e.Epoch, c.elector.Epoch())
		case c.isBusy() && time.Since(c.led) > 2*s.cfg.RetryPeriod: // Until then Work may return, and the shard can stay.
			e.Busy = append(e.Busy, shard)
		case c.isRunning() && !c.isMoving() && mayRequest && s.view.isAssigned(shard):
			e.Wants = append(e.Wants, shard)
		}
	}
	return entry{Entry: e}
}

// recordLeads records that this member has just been seen to lead the shards in e.Leads.
func (s *session) recordLeads(e entry) {
	for _, shard := range e.Leads {
		s.candidates[shard].led = time.Now()
	}
}

// hasRequest reports whether e has a new request for a shard that another member leads.
func (s *session) hasRequest(e entry) bool {
	return slices.ContainsFunc(e.Wants, func(shard int) bool {
		leader := s.view.leaders[shard]
		_, requested := slices.BinarySearch(s.announced.Wants, shard)
		return !requested && leader != nobody && !s.view.isLeading(shard) && !s.view.members[leader].Leaving
	})
}

// isEarly reports whether the group is new, so that more members may start soon.
func (s *session) isEarly() bool { return time.Now().Before(s.early) }

// report logs when announcements begin to fail, and when they succeed again.
func (s *session) report(err error) {
	switch {
	case errors.Is(err, redlock.ErrClosed):
		if s.err == nil {
			s.err = err
			s.leave(err)
		}
	case s.ctx.Err() != nil:
	case err == nil && s.failing:
		s.logger.Info("Announcements succeed again")
	case err != nil && !s.failing:
		s.logger.Error(err, "Announcement failed; this member keeps its shards as long as it can renew their leases")
	}
	s.failing = err != nil
}

// electionErr returns the error of an election that fails, or nil. Redis may accept the announcements and refuse the leases.
func (s *session) electionErr() error {
	for _, c := range s.candidates {
		if err := c.elector.Err(); err != nil && c.isRunning() && !candidate.IsContended(err) {
			return err
		}
	}
	return nil
}

// jittered shortens d by up to a quarter, at random, so that members that began together drift apart.
func jittered(d time.Duration) time.Duration { return d - backoff.UpTo(d/4) }
