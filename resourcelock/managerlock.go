package resourcelock

import (
	"context"

	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/electorhook"
)

func init() {
	electorhook.ForManager = func(lock rl.Interface) electorhook.Lock {
		l := lock.(*Lock)
		l.hasManagerLock = true
		return managerLock{l}
	}
}

// managerLock is the Lock as the elector of a controller-runtime manager sees it. An elector sleeps for up to 2.2 RetryPeriods whenever
// a call tells it of another leader, and would miss a release in that time. A manager has no OnNewLeader, so its calls simply do not
// return while another candidate leads.
type managerLock struct{ *Lock }

func (m managerLock) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, nil, m.wrap("reading", err)
	}
	o, err := m.store.observe(ctx)
	if err == nil {
		o, err = m.awaitVacancy(ctx, o)
	}
	if err != nil {
		return nil, nil, err
	}
	return m.report(ctx, o)
}

func (m managerLock) Create(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return m.campaignAfter(ctx, ler, m.Lock.Create(ctx, ler))
}

func (m managerLock) Update(ctx context.Context, ler rl.LeaderElectionRecord) error {
	return m.campaignAfter(ctx, ler, m.Lock.Update(ctx, ler))
}

// campaignAfter takes the result of an attempt. For as long as other candidates are faster, it waits for them and tries again.
func (m managerLock) campaignAfter(ctx context.Context, ler rl.LeaderElectionRecord, err error) error {
	for err != nil && ctx.Err() == nil && !m.hasEverLed() {
		o, readErr := m.store.observe(ctx)
		if readErr != nil || !o.heldByOther() {
			return err
		}
		if o, err = m.awaitVacancy(ctx, o); err != nil {
			return err
		}
		ler.LeaderTransitions = o.record.LeaderTransitions + 1
		err = m.Lock.Update(ctx, ler)
	}
	return err
}

// awaitVacancy returns the first observation from o on that shows no other holder, or the last one when ctx ends.
func (m managerLock) awaitVacancy(ctx context.Context, o *observation) (_ *observation, err error) {
	for err == nil && ctx.Err() == nil && o.heldByOther() && !m.hasEverLed() {
		o, err = m.waitForChange(ctx, o)
	}
	return o, err
}

func (l *Lock) hasEverLed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasLed
}
