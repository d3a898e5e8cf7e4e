package kubelock

import (
	"context"
	"errors"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kubelease"
	"github.com/ndyakov/go-redlock/internal/pair"
	"github.com/ndyakov/go-redlock/redlock"
)

// An orLeaseTerm has one goroutine for each store, so that a store that hangs never delays the other. Both renew when the elector asks
// for it, and a renewal may outlast that call. This file has the renewals of the Lease, and orlease_copy.go those in Redis.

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
	t.renewers.Go(func() { t.renewOn(t.leaseIsDue, t.renewLease) })
	t.renewers.Go(func() { t.renewOn(t.redisIsDue, func() { t.renewRedis(callTimeout(t.term.LeaseDuration())) }) })
	t.renewers.Go(t.monitorAPIServer)
}

// monitorAPIServer ends the term if only a new process can use the API server again.
func (t *orLeaseTerm) monitorAPIServer() {
	err := t.store.client.Monitor.Lead(t.renewing, t.leaseIsDue.send)
	if err == nil {
		return
	}
	loss := candidate.Loss{Reason: redlock.LossUnreachable, Why: err}
	if kubelease.EndsTerm(err) {
		loss.Reason = redlock.LossGone
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lose(loss)
}

func (t *orLeaseTerm) renewOn(isDue signal, renew func()) {
	for t.renewing.Err() == nil {
		select {
		case <-isDue:
			renew()
			t.hasNews.send()
		case <-t.renewing.Done():
		}
	}
}

// Extend renews the term in both stores, again and again, until a confirmation counts or ctx ends.
func (t *orLeaseTerm) Extend(ctx context.Context, _ time.Duration) error {
	validUntil, leaseUntil := t.ValidUntil(), t.leaseValidUntil()
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		select {
		case <-retry.C:
			t.leaseIsDue.send()
			t.redisIsDue.send()
			retry.Reset(t.store.cfg.RetryPeriod / 2) // The term is at risk, so it must not miss a moment in which the server works.
		case <-t.hasNews:
			if t.Held() && (t.ValidUntil().After(validUntil) || t.leaseValidUntil().After(leaseUntil)) {
				return nil
			}
		case <-t.life.Done():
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
	return t.leaseUntil
}

// renewLease writes the Lease, and once more if the answer allows another mark.
func (t *orLeaseTerm) renewLease() {
	t.mu.Lock()
	wasAsked := t.isAsked
	t.mu.Unlock()
	err := t.writeLease(false)
	if wasAsked && err == nil {
		t.stepDown()
	}
	t.mu.Lock()
	isMarkDue := err == nil && t.nextMark(true) != t.marked
	t.mu.Unlock()
	if isMarkDue {
		t.hasNews.send()
		err = t.writeLease(true)
	}
	t.noteProblem(leaseName, err)
}

func (t *orLeaseTerm) writeLease(apiHasAnswered bool) error {
	claim, err := t.prepareWrite(apiHasAnswered)
	if err != nil {
		return err
	}
	sent, err := t.holding.Renew(t.renewing, claim)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case kubelease.EndsTerm(err):
		t.lose(candidate.Loss{Reason: redlock.LossGone, Why: err})
	case err == nil && t.renewing.Err() == nil && !t.checkValidity().IsZero():
		manager := t.store.cfg.Manager
		t.leaseUntil = sent.Add(manager.Validity(claim.LeaseDuration))
		if t.mayBeMarked = claim.Mark != nil; t.mayBeMarked {
			t.markUntil = sent.Add(manager.Validity(claim.Stated))
		}
	}
	return err
}

// prepareWrite chooses the mark of the next write.
func (t *orLeaseTerm) prepareWrite(apiHasAnswered bool) (kubelease.Claim, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	claim := t.claim
	if err := t.renewing.Err(); err != nil {
		return claim, err
	}
	t.setMark(t.nextMark(apiHasAnswered))
	if t.marked != pair.NoCopy {
		claim.Mark = &kubelease.Mark{Place: *t.place, Election: t.term.Election, Holder: t.term.Holder().HolderIdentity}
		claim.Stated, t.mayBeMarked = t.maxOutage, true
	}
	return claim, t.renewing.Err() // the term may have depended on the last mark
}

// nextMark returns the copy that the next write names. The caller holds t.mu.
func (t *orLeaseTerm) nextMark(apiHasAnswered bool) pair.Copy {
	leader := pair.Leader{Marked: t.marked, RedisAnswers: t.problems[redisName] == nil, APIHasAnswered: apiHasAnswered}
	if t.copy != nil && t.place != nil && t.copy.Held() {
		leader.Held = t.copies
	}
	return leader.NextMark()
}

// setMark notes the mark of the next write, and stops counting on any other. The caller holds t.mu.
func (t *orLeaseTerm) setMark(next pair.Copy) {
	if next != t.marked {
		t.marked, t.markUntil = next, boottime.Instant{}
	}
	t.checkValidity()
}

// problem returns the error of the last renewal in a store.
func (t *orLeaseTerm) problem(store string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.problems[store]
}
