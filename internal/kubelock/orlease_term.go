package kubelock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kubelease"
	"github.com/ndyakov/go-redlock/internal/pair"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// orLeaseTerm is the candidate.Lease of a term with OrLease. This file has its validity and its end, and orlease_renew.go its renewals.
type orLeaseTerm struct {
	store     *orLeaseStore
	term      *candidate.Term
	holding   *kubelease.Holding
	maxOutage time.Duration

	life      context.Context // ends with the term; its cause is the error of Err
	end       context.CancelCauseFunc
	lost      chan struct{}
	requested context.Context // ends when the leader is asked to step down
	request   context.CancelFunc

	renewing               context.Context
	stopRenewing           context.CancelFunc
	renewers               sync.WaitGroup
	leaseIsDue, redisIsDue signal
	hasNews                signal // a renewal has ended

	otherSeenAt time.Time // when another term last had Redis; it belongs to renewRedis

	mu                    sync.Mutex
	claim                 kubelease.Claim // without a mark
	leaseUntil, markUntil boottime.Instant
	expiry                *time.Timer
	copy                  *candidate.Copy // the latest; nil if it has been released
	place                 *wire.Place     // where a follower could last prove the end of that copy; nil if nowhere
	copies, marked        pair.Copy       // the number of the latest copy, and of that in the last write that was sent
	mayBeMarked           bool            // until a write without a mark is confirmed
	metadata              string          // for the next copy
	problems              map[string]error
	outages               map[string]outageLog
	isAsked               bool // Redis has brought a request to step down
	isReleased            bool
}

func newOrLeaseTerm(s *orLeaseStore, won *candidate.Term, holding *kubelease.Holding, claim kubelease.Claim, sent boottime.Instant) *orLeaseTerm {
	t := &orLeaseTerm{
		store: s, term: won, holding: holding, claim: claim, metadata: won.FirstMetadata(),
		maxOutage:  kubelease.MaxOutage(s.cfg.MaxAPIOutage, claim.LeaseDuration),
		leaseUntil: sent.Add(s.cfg.Manager.Validity(claim.LeaseDuration)),
		lost:       make(chan struct{}), problems: make(map[string]error), outages: make(map[string]outageLog),
		leaseIsDue: newSignal(), redisIsDue: newSignal(), hasNews: newSignal(),
	}
	t.life, t.end = context.WithCancelCause(context.Background())
	t.requested, t.request = context.WithCancel(context.Background())
	t.renewing, t.stopRenewing = context.WithCancel(t.life)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expiry = time.AfterFunc(t.leaseUntil.Until(), func() { t.Held() })
	return t
}

// ValidUntil returns the end of the validity, or the zero Time after it.
func (t *orLeaseTerm) ValidUntil() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkValidity()
}

// checkValidity is ValidUntil for a caller that holds t.mu. It ends a term whose validity is over. So call it before a confirmation is
// counted, and after anything that shortens the validity.
func (t *orLeaseTerm) checkValidity() time.Time {
	if t.life.Err() != nil {
		return time.Time{}
	}
	now := time.Now()
	v := pair.Validity{Lease: t.leaseUntil.Time().Sub(now)}
	if t.copy != nil && t.marked == t.copies {
		v.Mark, v.Copy = t.markUntil.Time().Sub(now), t.copy.ValidUntil().Sub(now)
	}
	if v.Left() <= 0 {
		t.lose(t.explainExpiry())
		return time.Time{}
	}
	t.expiry.Reset(v.Left())
	return now.Add(v.Left())
}

func (t *orLeaseTerm) explainExpiry() candidate.Loss {
	if t.problems[leaseName] == nil {
		return candidate.Loss{Reason: redlock.LossExpired, Why: errors.New("its validity is over: the process was paused, or no store has answered")}
	}
	return candidate.Loss{Reason: redlock.LossUnreachable, Why: t.explainFailure()}
}

// lose ends the term as lost, unless it has ended. The caller holds t.mu.
func (t *orLeaseTerm) lose(why candidate.Loss) {
	if t.life.Err() == nil {
		t.end(why)
		t.expiry.Stop()
		close(t.lost)
	}
}

func (t *orLeaseTerm) Held() bool { return !t.ValidUntil().IsZero() }

func (t *orLeaseTerm) Lost() <-chan struct{} {
	t.Held()
	return t.lost
}

func (t *orLeaseTerm) Err() error {
	t.Held()
	return context.Cause(t.life)
}

func (t *orLeaseTerm) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := context.AfterFunc(t.life, func() { cancel(context.Cause(t.life)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

func (t *orLeaseTerm) ReleaseRequested() <-chan struct{} { return t.requested.Done() }

func (t *orLeaseTerm) StopRenewing() { t.stopRenewing() }

// SetMetadata replaces the metadata of the copy in Redis, and of all later ones.
func (t *orLeaseTerm) SetMetadata(ctx context.Context, metadata string) error {
	t.mu.Lock()
	t.metadata = metadata
	latest := t.copy
	t.mu.Unlock()
	err := errors.New("this term has no copy in Redis yet")
	if latest != nil && t.Held() {
		err = latest.SetMetadata(ctx, metadata)
	}
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case !t.Held():
		return t.Err()
	default: // %v: a copy that is lost is no lost term
		return fmt.Errorf("%w: %v", redlock.ErrInconclusive, err)
	}
}

// Supersede makes the leader step down, and leaves the epoch on the Lease for the next term to exceed.
func (t *orLeaseTerm) Supersede(_ context.Context, epoch uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checkValidity().IsZero() {
		return context.Cause(t.life)
	}
	t.claim.Epoch = max(t.claim.Epoch, epoch)
	t.leaseIsDue.send()
	t.request()
	return nil
}

// Release ends the term, and then releases both stores. One is enough for the followers.
func (t *orLeaseTerm) Release(ctx context.Context, reason redlock.EndReason, ending wire.Ending) error {
	t.mu.Lock()
	t.checkValidity()
	t.end(redlock.ErrNotHeld)
	t.expiry.Stop()
	claim, isAPIFailing, wasReleased := t.claim, t.problems[leaseName] != nil, t.isReleased
	t.isReleased = true
	t.mu.Unlock()
	if wasReleased {
		return redlock.ErrNotHeld
	}
	leaseErr, redisErr := t.store.releaseBoth(ctx, t.holding, claim, isAPIFailing, func(isLeaseReleased bool) error {
		if isLeaseReleased { // a slow Redis must not delay the end of the process
			return t.releaseCopy(ctx, t.store.cfg.RetryPeriod/2, reason, ending)
		}
		return t.releaseCopy(ctx, claim.LeaseDuration, reason, ending)
	})
	switch cause := context.Cause(t.life); {
	case errors.Is(cause, redlock.ErrLockLost):
		return cause
	case leaseErr != nil && redisErr != nil:
		return inconclusive{why: leaseErr}
	default:
		return nil
	}
}

// releaseCopy returns after timeout at the latest. The release then goes on within the Manager's timeouts.
func (t *orLeaseTerm) releaseCopy(ctx context.Context, timeout time.Duration, reason redlock.EndReason, ending wire.Ending) error {
	done := make(chan error, 1)
	go func() {
		t.renewers.Wait()
		if latest := t.dropCopy(); latest != nil {
			done <- latest.Release(ctx, reason, ending)
			return
		}
		done <- redlock.ErrNotHeld
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(timeout):
		return redlock.ErrInconclusive
	}
}

// abandon ends the renewals of a term that is not released, and removes its mark. So nobody has to wait for MaxAPIOutage, also if
// Redis goes away now.
func (t *orLeaseTerm) abandon() {
	t.stopRenewing()
	t.mu.Lock()
	claim, validUntil := t.claim, t.checkValidity()
	drift := claim.LeaseDuration - t.store.cfg.Manager.Validity(claim.LeaseDuration)
	claim.Stated = min(time.Until(validUntil)+drift, claim.LeaseDuration) // followers begin their wait again
	removesMark := !validUntil.IsZero() && t.mayBeMarked && t.leaseUntil.Until() > 0
	if removesMark {
		t.setMark(pair.NoCopy)
	}
	t.mu.Unlock()
	if removesMark {
		_ = writeLast(context.Background(), callTimeout(claim.LeaseDuration), func(ctx context.Context) error {
			_, err := t.holding.Renew(ctx, claim) // after a failure the copy expires, which is enough for followers with OrLease
			return err
		})
	}
	t.renewers.Wait()
}
