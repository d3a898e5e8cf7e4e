package candidate

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// challenge is what a follower remembers in order to replace a worse leader. Candidate.mu guards it.
type challenge struct {
	// since is when reads began to show, without a break, that leader ranks below this candidate. It is zero if the last read did not.
	leader *Holder // A pointer keeps the many candidates small that never challenge.
	since  time.Time

	// requests counts the requests to step down. An equal or better leader resets the count.
	requests int

	// hasNamedItself says that the last request has named this candidate as the successor.
	hasNamedItself bool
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
	s, err := c.Observe(ctx, leaseDuration, wire.Request{})
	c.Challenge(ctx, s, leaseDuration)
	return s.Holder, err
}

// Observe reads the lease, and registers the rank of this candidate in Redis.
func (c *Candidate) Observe(ctx context.Context, leaseDuration time.Duration, request wire.Request) (Observation, error) {
	request.Rank, request.HasRank, request.Identity = c.Rank().score(), true, c.Identity
	return c.read(ctx, leaseDuration, request)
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
	if c.isChallengeDue(h, isBetter, wait) && !s.Requested {
		c.askToStepDown(ctx, h)
	}
}

// isChallengeDue records a read, and reports whether this candidate has been better than h for wait. Each request doubles the wait, so
// that a candidate that cannot take over does not keep ending terms.
func (c *Candidate) isChallengeDue(h Holder, isBetter bool, wait time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	ch := &c.challenge
	switch {
	case !isBetter:
		ch.since = time.Time{}
		if h.Held() { // The leader is at least as good as this candidate.
			ch.requests = 0
		}
		return false
	case ch.since.IsZero() || !h.SameTerm(*ch.leader) || h.Rank != ch.leader.Rank:
		ch.leader, ch.since = new(Holder), time.Now()
		*ch.leader = h
	}
	return time.Since(ch.since)>>min(ch.requests, maxDoublings) >= wait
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
