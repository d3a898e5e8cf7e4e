package kubelock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// andLeaseStore elects with Config.AndLease: a term needs both stores, all the time.
type andLeaseStore struct {
	*leaseStore
	mayTake   bool // The last read has found both stores free.
	couldLead bool // checkOnce has passed, and no attempt has failed in Redis since.
}

func newAndLeaseStore(l *Lock) (store, error) {
	base, err := newLeaseStore(l, "AndLease", l.cfg.AndLease)
	if err != nil {
		return nil, err
	}
	s := &andLeaseStore{leaseStore: base}
	base.readRedis = s.areBothFree
	return s, nil
}

func (s *andLeaseStore) probe(ctx context.Context) error {
	if err := s.probeRedis(ctx); err != nil {
		return err
	}
	return s.probeLease(ctx)
}

// areBothFree reads Redis also while the Lease is held, so that a lock delay does not have to begin after the wait for the Lease.
func (s *andLeaseStore) areBothFree(ctx context.Context) (bool, time.Duration, error) {
	var observed candidate.Observation
	err := s.checkOnce(ctx)
	if err == nil {
		observed, err = s.candidate.ObserveWithoutRank(ctx, s.leaseDuration())
	}
	s.advanceClock()
	holder := observed.Holder
	if s.mayTake = s.follower.IsExpired() && !holder.Held() && err == nil; !s.mayTake {
		s.freeSince = time.Time{}
	}
	switch {
	case !s.follower.IsExpired():
		return false, s.cfg.PollPeriod, nil
	case holder.Held():
		// A leader releases its Lease before Redis. If it looked like a new leader in between, the elector would sleep through the release.
		if holder.HolderIdentity != s.leader.HolderIdentity {
			s.leader = holder
		}
		s.candidate.RecordLeader(holder)
	case s.mayTake && observed.ReservedForOther: // Taking the Lease would keep it from the successor.
		left := s.successorTime() - s.recordFree()
		s.mayTake = left <= 0
		return s.mayTake, left, nil
	}
	return s.mayTake, holder.TTL, err
}

// checkOnce returns an error until this candidate has shown that it could get Redis. One that cannot must not take the Lease: it
// would keep it from those that can.
func (s *andLeaseStore) checkOnce(ctx context.Context) error {
	if s.couldLead {
		return nil
	}
	if err := s.probeRedis(ctx); err != nil {
		return err
	}
	if s.cfg.FenceFloor != nil {
		ctx, cancel := context.WithTimeout(ctx, callTimeout(s.leaseDuration()))
		defer cancel()
		if _, err := s.cfg.FenceFloor(ctx); err != nil {
			return fmt.Errorf("Config.FenceFloor: %w", err)
		}
	}
	s.couldLead = true
	return nil
}

// acquire takes the Lease and then Redis, or neither. Storing the epoch on the Lease then shows that both are held at the same moment.
func (s *andLeaseStore) acquire(ctx context.Context, attempt candidate.Attempt) (*term, error) {
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	if !s.mayTake {
		return nil, errors.New("the last read did not find the Kubernetes Lease and Redis free")
	}
	s.mayTake = false
	both := &andLeaseTerm{store: s, claim: kubelease.Claim{LeaseDuration: attempt.LeaseDuration}}
	if both.holding, _, err = s.take(ctx, &both.claim); err != nil {
		return nil, err
	}
	attempt.Floor, attempt.HasYielded = s.epoch, true
	won, err := s.acquireRedis(ctx, attempt, both)
	if err != nil {
		s.couldLead = candidate.IsContended(err)
		_, _ = s.releaseBoth(ctx, both.holding, both.claim, false, func(bool) error { return nil })
		return nil, err
	}
	both.Lease, both.claim.Epoch = won.Lease, won.Epoch
	won.Lease = both
	if err := errors.Join(both.renewLease(ctx), won.Lease.Err()); err != nil {
		_ = won.Release(ctx) // After a failure, the term expires in both stores.
		return nil, err
	}
	shorten := func(ctx context.Context, ttl time.Duration) error {
		return errors.Join(both.Lease.Extend(ctx, ttl), both.shortenLease(ctx, ttl))
	}
	return &term{Term: won, shorten: shorten}, nil
}

// acquireRedis keeps the Lease while it waits for a lock delay, for two TTLs at most.
func (s *andLeaseStore) acquireRedis(ctx context.Context, attempt candidate.Attempt, both *andLeaseTerm) (*candidate.Term, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*attempt.LeaseDuration)
	defer cancel()
	w := s.cfg.Manager.Watch(s.candidate.Keys.Lease)
	defer w.Close()
	won, err := s.candidate.Acquire(ctx, attempt)
	if redlock.DelayOf(err) > 0 {
		s.info("Holding the Kubernetes Lease, and waiting until the last leader in Redis must have stopped")
	}
	for ; redlock.DelayOf(err) > 0; won, err = s.candidate.Acquire(ctx, attempt) {
		if stop := errors.Join(w.Wait(ctx, min(redlock.DelayOf(err), s.cfg.RetryPeriod)), both.renewLease(ctx)); stop != nil {
			return nil, errors.Join(stop, err)
		}
	}
	return won, err
}

// andLeaseTerm is a lease in Redis that renews and releases the Kubernetes Lease along with itself.
type andLeaseTerm struct {
	candidate.Lease
	store        *andLeaseStore
	holding      *kubelease.Holding
	claim        kubelease.Claim
	isAPIFailing atomic.Bool
}

func (t *andLeaseTerm) Extend(ctx context.Context, ttl time.Duration) error {
	var leaseErr error
	var renewal sync.WaitGroup
	renewal.Go(func() { leaseErr = t.renewLease(ctx) })
	redisErr := t.Lease.Extend(ctx, ttl)
	renewal.Wait()
	if kubelease.EndsTerm(leaseErr) {
		return fmt.Errorf("%w: %w", candidate.ErrSteppedDown, leaseErr)
	}
	return errors.Join(leaseErr, redisErr)
}

func (t *andLeaseTerm) renewLease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout(t.claim.LeaseDuration))
	defer cancel()
	_, err := t.holding.Renew(ctx, t.claim)
	t.isAPIFailing.Store(err != nil && !errors.Is(err, context.Canceled))
	return err
}

// shortenLease makes the Kubernetes Lease expire after ttl.
func (t *andLeaseTerm) shortenLease(ctx context.Context, ttl time.Duration) error {
	claim := t.claim
	claim.Stated = ttl
	_, err := t.holding.Renew(ctx, claim)
	return err
}

func (t *andLeaseTerm) Release(ctx context.Context, reason redlock.EndReason, ending wire.Ending) error {
	_, err := t.store.releaseBoth(ctx, t.holding, t.claim, t.isAPIFailing.Load(), func(bool) error { return t.Lease.Release(ctx, reason, ending) })
	return err
}
