package candidate

import (
	"context"
	"time"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// A leader publishes its Instance with its term. A later instance of the same container knows that this leader is dead, and releases
// the term for it. The election then goes on as after any release.
//
// The crash may be the fault of this container, so the candidate then holds back: it leaves a free lease to others for a moment, and
// its priority does not count. Each consecutive crash doubles the time for which it holds back.

// crashes is what a candidate knows of its earlier instances. Candidate.mu guards it.
type crashes struct {
	inARow         int
	holdsBackUntil time.Time

	// hasSearched says that Redis was found to have no term of an earlier instance any more.
	hasSearched bool
}

const (
	// holdBackFactor is for how many LeaseDurations a candidate holds back after one crash: five minutes by default.
	holdBackFactor = 20

	// stableTerm is the length of a term after which the count of crashes begins again.
	stableTerm = time.Hour
)

// afterCrash takes a term that has ended with a crash. It returns the number of consecutive crashes, and for how long to hold back.
func afterCrash(dead Metadata, now time.Time) (inARow int, holdBack time.Duration) {
	inARow = 1
	if now.Sub(dead.AcquireTime) < stableTerm {
		inARow += min(max(dead.Instance.Crashes, 0), maxDoublings)
	}
	return inARow, holdBackFactor * min(dead.LeaseDuration(), time.Hour) << (inARow - 1)
}

// Instance returns what this candidate publishes with its terms.
func (c *Candidate) Instance() Instance {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := c.instance
	i.Crashes = c.crashes.inARow
	return i
}

// HasProofAgainst reports whether the holder of a term is dead for certain.
func (c *Candidate) HasProofAgainst(term Metadata) bool { return c.instance.follows(term.Instance) }

// RecordCrash records that this candidate has ended the term of a crashed instance. Only the first call counts.
func (c *Candidate) RecordCrash(dead Metadata) {
	inARow, holdBack := afterCrash(dead, time.Now())
	c.mu.Lock()
	isNew := c.crashes.inARow == 0
	if isNew {
		c.crashes.inARow, c.crashes.holdsBackUntil = inARow, time.Now().Add(holdBack)
	}
	c.mu.Unlock()
	if isNew {
		c.Logger.Info("The last process in this container has ended without releasing its term: releasing it, and letting other candidates go first",
			"leader", dead.HolderIdentity, "timesInARow", inARow, "for", holdBack.String())
	}
}

func (c *Candidate) isHoldingBack() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Before(c.crashes.holdsBackUntil)
}

// HeadStart returns for how long this candidate leaves a free lease to all others because of a crash, or 0. A follower that
// Redis tells of the release needs only a small part of that time.
func (c *Candidate) HeadStart() time.Duration {
	if !c.isHoldingBack() {
		return 0
	}
	return min(c.cfg.RetryPeriod, DefaultRetryPeriod) / 10
}

// read reads the lease, after it has ended a term of an earlier instance.
func (c *Candidate) read(ctx context.Context, leaseDuration time.Duration, request wire.Request) (Observation, error) {
	if err := c.EndCrashedTerm(ctx, leaseDuration, request.IsSecondary); err != nil {
		return Observation{}, err
	}
	request.HasRank = request.HasRank && !c.isHoldingBack()
	stored, held, result, err := leases.Read(ctx, c.witness, leaseDuration, request)
	h, err := decode(stored, held, err)
	if c.HasProofAgainst(h.Metadata) { // The release of the crashed term has failed, or its acquisition has arrived late.
		c.setHasSearched(false)
	}
	return Observation{h, result}, err
}

// EndCrashedTerm looks once for a term of an earlier instance, and ends it. It does not register a rank in Redis, because others
// would then wait for a candidate that is about to hold back.
func (c *Candidate) EndCrashedTerm(ctx context.Context, leaseDuration time.Duration, isSecondary bool) error {
	c.mu.Lock()
	hasSearched := c.crashes.hasSearched
	c.mu.Unlock()
	if hasSearched || c.instance.ID == "" {
		return nil
	}
	request := wire.Request{IsSecondary: isSecondary}
	stored, held, _, err := leases.Read(ctx, c.witness, leaseDuration, request)
	h, err := decode(stored, held, err)
	if err != nil {
		return err
	}
	if c.HasProofAgainst(h.Metadata) {
		c.RecordCrash(h.Metadata)
		request.KeepsTimer = h.IsCopy // The timer stays, because a copy may have replaced a lock delay that protects another term.
		if err := leases.ReleaseFor(c.witness, ctx, leaseDuration, request, stored); err != nil {
			c.Logger.V(1).Info("The term of the crashed leader could not be ended in Redis", "reason", err.Error())
			return nil
		}
	}
	c.setHasSearched(true)
	return nil
}

func (c *Candidate) setHasSearched(hasSearched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.crashes.hasSearched = hasSearched
}
