package candidate

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/health"
	"github.com/ndyakov/go-redlock/internal/outage"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// challenge is what a follower remembers in order to replace a worse leader. Candidate.mu guards it.
type challenge struct {
	// rival is nil unless the leader ranks below this candidate, or cannot work. A pointer keeps
	// the many candidates small that never challenge.
	rival *rival

	// requests counts the requests to step down. An equal or better leader resets the count.
	requests int

	// hasNamedItself says that the last request has named this candidate as the successor.
	hasNamedItself bool
}

// rival is a leader that every read since the first has shown with the same rank.
type rival struct {
	Holder

	// worseSince is when it began to rank below this candidate without a break, or zero.
	worseSince time.Time

	// passedBefore is the PassedFor of this candidate's CanWork at the first read.
	passedBefore time.Duration
}

// comparison is what a follower knows after one read.
type comparison struct {
	own      Rank
	leader   Holder
	isBetter bool
	wait     time.Duration // The follower must be better for this long.
	canWork  health.Record
	now      time.Time
}

// needsPatience reports whether the follower is better only by a check that is unreliable for it too.
func (c comparison) needsPatience() bool {
	recovered := c.leader.Rank
	recovered.Unable = false
	return c.leader.Unable && !c.own.Unable && c.own.score() <= recovered.score() && c.canWork.Doubt.Lasts()
}

const (
	// unableChecks is for how many RetryPeriods a leader must be unable to work before a follower that can work asks it to
	// step down. Candidates notice the beginning and the end of a common outage up to two periods apart.
	unableChecks = 3

	// maxDoublings bounds the back-offs after requests to step down and after crashes.
	maxDoublings = 6
)

// Observation is what a read of a follower shows.
type Observation struct {
	Holder
	wire.Result
}

// Contend reads the lease for a candidate that wants to lead, and challenges a worse leader.
func (c *Candidate) Contend(ctx context.Context, leaseDuration time.Duration) (Holder, error) {
	s, err := c.read(ctx, leaseDuration, c.withRank(wire.Request{})) // Observe needs more stack.
	c.Challenge(ctx, s, leaseDuration)
	return s.Holder, err
}

// Observe reads the lease, and registers the rank of this candidate in Redis.
func (c *Candidate) Observe(ctx context.Context, leaseDuration time.Duration, request wire.Request) (Observation, error) {
	return c.read(ctx, leaseDuration, c.withRank(request))
}

func (c *Candidate) withRank(request wire.Request) wire.Request {
	request.Rank, request.HasRank, request.Identity = c.Rank().score(), true, c.Identity
	return request
}

// ObserveWithoutRank is Observe for an election that ignores ranks.
func (c *Candidate) ObserveWithoutRank(ctx context.Context, leaseDuration time.Duration) (Observation, error) {
	return c.read(ctx, leaseDuration, wire.Request{Identity: c.Identity})
}

// Challenge asks a leader that has been worse for a while to step down. Call it after each read.
func (c *Candidate) Challenge(ctx context.Context, s Observation, leaseDuration time.Duration) {
	own, h := c.Rank(), s.Holder
	isBetter := h.Held() && h.HolderIdentity != UnknownHolder && !c.IsOwn(h) && own.score() > h.Rank.score() &&
		(own.Unable || c.ability.Passing()) // A candidate whose CanWork has begun to fail does not ask.
	wait := leaseDuration
	if h.Unable && !own.Unable {
		wait = unableChecks * c.cfg.RetryPeriod
	} else if c.isHoldingBack() {
		isBetter = false
	}
	wait += time.Duration(s.Better) * 2 * c.cfg.RetryPeriod // The best follower asks first.
	read := comparison{own: own, leader: h, isBetter: isBetter, wait: wait, canWork: c.ability.Record(), now: time.Now()}
	c.mu.Lock()
	isDue := c.challenge.record(read)
	c.mu.Unlock()
	if isDue && !s.Requested {
		c.askToStepDown(ctx, h)
	}
}

// record takes a read, and reports whether to ask the leader to step down. Each request doubles the
// wait, so that a candidate that cannot take over does not keep ending terms.
func (ch *challenge) record(read comparison) (isDue bool) {
	h := read.leader
	if !read.isBetter && h.Held() { // The leader is at least as good as this candidate.
		ch.requests = 0
	}
	switch {
	case !read.isBetter && !(h.Held() && h.Unable):
		ch.rival = nil
		return false
	case ch.rival == nil || !h.SameTerm(ch.rival.Holder) || h.Rank != ch.rival.Rank:
		ch.rival = &rival{Holder: h, passedBefore: read.canWork.PassedFor}
	}
	r := ch.rival
	if !read.isBetter {
		r.worseSince = time.Time{}
		return false
	}
	if r.worseSince.IsZero() {
		r.worseSince = read.now
	}
	doublings := min(ch.requests, maxDoublings)
	if read.needsPatience() {
		// The follower's check may flap, so its passes need not be in a row. A leader that shares
		// the fault passes once meanwhile, which changes its rank.
		return (read.canWork.PassedFor-r.passedBefore-outage.Patience)>>doublings >= read.wait
	}
	return read.now.Sub(r.worseSince)>>doublings >= read.wait
}

// askToStepDown asks h to release the lease. After a failure the next read asks again.
func (c *Candidate) askToStepDown(ctx context.Context, h Holder) {
	successor := ""
	if !h.Ranked { // Name this candidate as the successor, because a leader of an earlier format drops the ranks when it releases.
		successor = c.Identity
	}
	err := c.cfg.Manager.RequestHandover(ctx, c.Keys.Lease, successor)
	if IsNoPermission(err) {
		err = c.cfg.Manager.RequestRelease(ctx, c.Keys.Lease)
	}
	if err != nil {
		c.Logger.V(1).Info("The leader could not be asked to step down", "reason", err.Error())
		return
	}
	c.Logger.Info("Asked the leader to step down for a better candidate", "leader", h.HolderIdentity,
		"leaderPriority", h.Priority, "leaderCanWork", !h.Unable, "priority", c.cfg.Priority)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.challenge.requests++
	c.challenge.hasNamedItself = successor != ""
}

// endChallenge is called when this candidate has acquired the lease. It reports whether somebody else has named it as the successor.
func (c *Candidate) endChallenge(wasReserved bool) (isPinned bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isPinned = wasReserved && !c.challenge.hasNamedItself
	c.challenge = challenge{}
	return isPinned
}
