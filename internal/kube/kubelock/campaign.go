package kubelock

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
)

// Campaign returns the Lock for an elector that runs once. Its Get does not return while another
// candidate leads, because the elector would then sleep for up to 2.2 RetryPeriods, and miss a
// release. onLeader gets the holders that the elector does not learn of. It may be nil, and must
// not block. Campaign needs Config.LeaseDuration.
func (l *Lock) Campaign(onLeader func(identity string)) rl.Interface {
	l.hasCampaign = true
	return &campaign{Lock: l, onLeader: onLeader}
}

// campaign acquires the lease in Get, and reports the result in the Create or Update that follows.
// A lost race in one of those calls could only end in an error, which the elector would log.
// Only the elector's goroutine uses a campaign.
type campaign struct {
	*Lock
	onLeader func(identity string)

	// hasTried says that the last Get has made an attempt, whose error is result.
	hasTried bool
	result   error
}

func (c *campaign) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	o, err := c.compete(ctx)
	if err != nil {
		return nil, nil, err
	}
	return &o.record, o.raw, nil
}

// compete waits for a vacancy and makes an attempt, again and again while other candidates are
// faster. It returns the read before the last attempt, or the read that has ended the wait.
func (c *campaign) compete(ctx context.Context) (*observation, error) {
	o, _, err := c.awaitVacancy(ctx)
	for c.mayTry(o, err) {
		if c.hasTried, c.result = true, c.try(ctx, o); c.result == nil {
			return o, err
		}
		next, wasBeaten, readErr := c.awaitVacancy(ctx)
		if !wasBeaten {
			return o, err
		}
		o, err, c.hasTried = next, readErr, false
	}
	return o, err
}

// mayTry reports whether a read has found the lease free, before the elector's only term.
func (c *campaign) mayTry(o *observation, err error) bool {
	return !c.hasEverLed() && (apierrors.IsNotFound(err) || err == nil && !o.heldByOther())
}

// try makes the call that the elector would make after it has read o. A nil o stands for NotFound.
func (c *campaign) try(ctx context.Context, o *observation) error {
	record := rl.LeaderElectionRecord{HolderIdentity: c.Identity()}
	if o == nil {
		return c.Lock.Create(ctx, record)
	}
	record.LeaderTransitions = o.record.LeaderTransitions + 1
	return c.Lock.Update(ctx, record)
}

func (c *campaign) Create(ctx context.Context, ler rl.LeaderElectionRecord) error {
	if c.hasTried {
		return c.takeResult()
	}
	return c.Lock.Create(ctx, ler)
}

func (c *campaign) Update(ctx context.Context, ler rl.LeaderElectionRecord) error {
	if c.hasTried {
		return c.takeResult()
	}
	return c.Lock.Update(ctx, ler)
}

func (c *campaign) takeResult() error {
	c.hasTried = false
	return c.result
}

// awaitVacancy returns the first observation that shows no other holder, or the last one when ctx ends.
func (c *campaign) awaitVacancy(ctx context.Context) (o *observation, wasHeld bool, err error) {
	for {
		o, err = c.next(ctx, o)
		if err != nil || ctx.Err() != nil || !o.heldByOther() || c.hasEverLed() {
			return o, wasHeld, err
		}
		wasHeld = true
		if c.onLeader != nil {
			c.onLeader(o.record.HolderIdentity)
		}
	}
}

func (l *Lock) hasEverLed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasLed
}
