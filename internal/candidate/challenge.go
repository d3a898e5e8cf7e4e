package candidate

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// challenge is what a follower remembers in order to replace a worse leader. Candidate.mu guards it.
type challenge struct {
	leader   Holder    // the term that is worse
	since    time.Time // since when it has been, at every read; zero if it is not
	requests int       // since the leader was last no worse

	hasNamedItself bool // as the successor, in its last request
}

const (
	// unableChecks is for how many RetryPeriods a leader must be the only one that cannot work. Candidates notice the beginning and
	// the end of a common outage up to two periods apart.
	unableChecks = 3

	// maxDoublings bounds the wait of a candidate that has asked for the lease in vain.
	maxDoublings = 6
)

// Sighting is what a read of a follower shows.
type Sighting struct {
	Holder
	wire.Result
}

// Contend is Read for a candidate that wants to lead: Sight, and then Challenge.
func (c *Candidate) Contend(ctx context.Context, leaseDuration time.Duration) (Holder, error) {
	s, err := c.Sight(ctx, leaseDuration, wire.Request{})
	c.Challenge(ctx, s, leaseDuration)
	return s.Holder, err
}

// Sight reads the lease, and makes the rank of this candidate known.
func (c *Candidate) Sight(ctx context.Context, leaseDuration time.Duration, request wire.Request) (Sighting, error) {
	request.Rank, request.HasRank, request.Identity = c.Rank().score(), true, c.Identity
	return c.read(ctx, leaseDuration, request)
}

// Challenge asks a leader that has been worse for a while to step down. Call it after each read.
func (c *Candidate) Challenge(ctx context.Context, s Sighting, leaseDuration time.Duration) {
	own, h := c.Rank(), s.Holder
	isBetter := h.Held() && h.HolderIdentity != UnknownHolder && !c.IsOwn(h) && own.score() > h.Rank.score() &&
		(own.Unable || c.ability.Passing()) // not one that is just losing its ability
	wait := leaseDuration
	if h.Unable && !own.Unable {
		wait = unableChecks * c.cfg.RetryPeriod
	} else if c.isHoldingBack() {
		isBetter = false
	}
	wait += time.Duration(s.Better) * 2 * c.cfg.RetryPeriod // the best follower asks first
	if c.isChallengeDue(h, isBetter, wait) && !s.Requested {
		c.askToStepDown(ctx, h)
	}
}

// isChallengeDue notes a read, and reports whether this candidate has been better than h for wait. Each request doubles the wait, so
// that a candidate that cannot take over does not keep ending terms.
func (c *Candidate) isChallengeDue(h Holder, isBetter bool, wait time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	ch := &c.challenge
	switch {
	case !isBetter:
		ch.since = time.Time{}
		if h.Held() { // its requests have had their effect
			ch.requests = 0
		}
		return false
	case ch.since.IsZero() || !h.SameTerm(ch.leader) || h.Rank != ch.leader.Rank:
		ch.leader, ch.since = h, time.Now()
	}
	return time.Since(ch.since)>>min(ch.requests, maxDoublings) >= wait
}

// askToStepDown asks h to release the lease. After a failure the next read asks again.
func (c *Candidate) askToStepDown(ctx context.Context, h Holder) {
	successor := ""
	if !h.Ranked { // its release would drop the ranks from the record
		successor = c.Identity
	}
	err := c.cfg.Manager.RequestHandover(ctx, c.Keys.Lease, successor)
	if IsForbidden(err) {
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
