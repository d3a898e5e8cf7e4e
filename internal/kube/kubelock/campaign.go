package kubelock

import (
	"context"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
)

// Campaign returns the Lock for an elector that runs once. Its calls do not return while another candidate leads, because the elector
// would then sleep for up to 2.2 RetryPeriods, and miss a release. onLeader gets the holders that the elector does not learn of. It
// may be nil, and must not block.
func (l *Lock) Campaign(onLeader func(identity string)) rl.Interface {
	l.hasCampaign = true
	return campaign{l, onLeader}
}

type campaign struct {
	*Lock
	onLeader func(identity string)
}

func (c campaign) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	o, _, err := c.awaitVacancy(ctx)
	if err != nil {
		return nil, nil, err
	}
	return &o.record, o.raw, nil
}

func (c campaign) Create(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return c.retryIfBeaten(ctx, ler, c.Lock.Create(ctx, ler))
}

func (c campaign) Update(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return c.retryIfBeaten(ctx, ler, c.Lock.Update(ctx, ler))
}

// retryIfBeaten takes the result of an attempt. For as long as other candidates are faster, it waits for them and tries again.
func (c campaign) retryIfBeaten(ctx context.Context, ler rl.LeaderElectionRecord, err error) error {
	for err != nil && !c.hasEverLed() {
		o, wasHeld, readErr := c.awaitVacancy(ctx)
		if !wasHeld {
			return err
		}
		if readErr != nil {
			return readErr
		}
		ler.LeaderTransitions = o.record.LeaderTransitions + 1
		err = c.Lock.Update(ctx, ler)
	}
	return err
}

// awaitVacancy returns the first observation that shows no other holder, or the last one when ctx ends.
func (c campaign) awaitVacancy(ctx context.Context) (o *observation, wasHeld bool, err error) {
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
