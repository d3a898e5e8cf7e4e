package kubelock

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/redlock"
)

// An orLeaseTerm has one goroutine for each store, so that a store that hangs never delays the other. Both renew when the elector asks
// for it, and a renewal may outlast that call. This file has the renewals of the Lease, and orlease_copy.go those in Redis.

// renewers are the goroutines of a term.
type renewers struct {
	sync.WaitGroup

	// ctx ends with the term, or earlier if the term is left to expire.
	ctx  context.Context
	stop context.CancelFunc

	leaseIsDue, redisIsDue, hasResult signal
}

// signal wakes one goroutine. Signals that it has not received yet count as one.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (t *orLeaseTerm) start() {
	t.renewers.Go(func() { t.renewOn(t.renewers.leaseIsDue, t.renewLease) })
	t.renewers.Go(func() { t.renewOn(t.renewers.redisIsDue, func() { t.renewRedis(callTimeout(t.term.LeaseDuration())) }) })
	t.renewers.Go(t.monitorAPIServer)
}

// monitorAPIServer ends the term if only a new process can use the API server again.
func (t *orLeaseTerm) monitorAPIServer() {
	err := t.store.client.Election.Lead(t.renewers.ctx, t.renewers.leaseIsDue.send)
	if err == nil {
		return
	}
	loss := candidate.Loss{Reason: redlock.LossUnreachable, Why: err}
	if kubelease.EndsTerm(err) {
		loss.Reason = redlock.LossGone
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.life.lose(loss)
}

func (t *orLeaseTerm) renewOn(isDue signal, renew func()) {
	for t.renewers.ctx.Err() == nil {
		select {
		case <-isDue:
			renew()
			t.renewers.hasResult.send()
		case <-t.renewers.ctx.Done():
		}
	}
}

// Extend renews the term in both stores, again and again, until a confirmation counts or ctx ends.
func (t *orLeaseTerm) Extend(ctx context.Context, _ time.Duration) error {
	validUntil, leaseUntil := t.ValidUntil(), t.leaseValidUntil()
	// The term is at risk, so it must not miss a moment in which a store works. The pause is shorter than the call, whatever the
	// RetryPeriod is.
	pause := min(t.store.cfg.RetryPeriod, callTimeout(t.term.LeaseDuration())) / 2
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		select {
		case <-retry.C:
			t.renewers.leaseIsDue.send()
			t.renewers.redisIsDue.send()
			retry.Reset(pause)
		case <-t.renewers.hasResult:
			if t.Held() && (t.ValidUntil().After(validUntil) || t.leaseValidUntil().After(leaseUntil)) {
				return nil
			}
		case <-t.life.ctx.Done():
			return t.Err()
		case <-ctx.Done():
			return t.renewalError(ctx.Err())
		}
	}
}

// renewalError returns the error of a renewal whose context has ended.
func (t *orLeaseTerm) renewalError(ended error) error {
	if errors.Is(ended, context.Canceled) {
		return inconclusive{why: ended}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return inconclusive{why: t.explainFailure(), ended: ended}
}

func (t *orLeaseTerm) leaseValidUntil() boottime.Instant {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lease.validUntil
}

// renewLease writes the Lease, and once more if the answer allows another mark.
func (t *orLeaseTerm) renewLease() {
	t.mu.Lock()
	wasAsked := t.redis.asksToStepDown
	t.mu.Unlock()
	err := t.writeLease(false)
	if wasAsked && err == nil {
		t.stepDown()
	}
	t.mu.Lock()
	isMarkDue := err == nil && t.nextMark(true) != t.lease.marked
	t.mu.Unlock()
	if isMarkDue {
		t.renewers.hasResult.send()
		err = t.writeLease(true)
	}
	t.recordProblem(leaseName, err)
}

func (t *orLeaseTerm) writeLease(apiHasAnswered bool) error {
	claim, err := t.prepareWrite(apiHasAnswered)
	if err != nil {
		return err
	}
	sent, err := t.holding.Renew(t.renewers.ctx, claim)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case kubelease.EndsTerm(err):
		t.life.lose(candidate.Loss{Reason: redlock.LossGone, Why: err})
	case err == nil && t.renewers.ctx.Err() == nil && !t.checkValidity().IsZero():
		manager := t.store.cfg.Manager
		t.lease.validUntil = sent.Add(manager.Validity(claim.LeaseDuration))
		if t.lease.mayBeMarked = claim.Mark != nil; t.lease.mayBeMarked {
			t.lease.markValidUntil = sent.Add(manager.Validity(claim.Stated))
		}
	}
	return err
}

// prepareWrite chooses the mark of the next write.
func (t *orLeaseTerm) prepareWrite(apiHasAnswered bool) (kubelease.Claim, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	claim := t.lease.claim
	if err := t.renewers.ctx.Err(); err != nil {
		return claim, err
	}
	t.setMark(t.nextMark(apiHasAnswered))
	if t.lease.marked != orlease.NoCopy {
		claim.Mark = &kubelease.Mark{Place: *t.redis.place, Election: t.term.Election, Holder: t.term.Holder().HolderIdentity}
		claim.Stated, t.lease.mayBeMarked = t.maxOutage, true
	}
	return claim, t.renewers.ctx.Err() // setMark has ended the term if the last mark was all that kept it valid.
}

// nextMark returns the copy that the next write names. The caller holds t.mu.
func (t *orLeaseTerm) nextMark(apiHasAnswered bool) orlease.CopyID {
	leader := orlease.Leader{Marked: t.lease.marked, RedisAnswers: t.redis.renewal.err == nil, APIHasAnswered: apiHasAnswered}
	if t.redis.copy != nil && t.redis.place != nil && t.redis.copy.Held() {
		leader.Held = t.redis.copyID
	}
	return leader.NextMark()
}

// setMark records the mark of the next write, and stops counting on any other. The caller holds t.mu.
func (t *orLeaseTerm) setMark(next orlease.CopyID) {
	if next != t.lease.marked {
		t.lease.marked, t.lease.markValidUntil = next, boottime.Instant{}
	}
	t.checkValidity()
}

// problem returns the error of the last renewal in a store.
func (t *orLeaseTerm) problem(store string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.status(store).err
}

// status returns the state of the renewals in a store. The caller holds t.mu.
func (t *orLeaseTerm) status(store string) *renewalStatus {
	if store == leaseName {
		return &t.lease.renewal
	}
	return &t.redis.renewal
}
