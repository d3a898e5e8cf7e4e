package kubelock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// orLeaseTerm is the candidate.Lease of a term with OrLease. This file has its validity and its end. These rules always hold:
//   - The term lasts while the Lease is valid, or while both the mark and the copy that it names are valid.
//   - A term that has ended never resumes, whatever confirmation arrives late.
//   - The term stops counting on a mark before it sends a write with another mark or none.
//   - The term ends before either store is released.
type orLeaseTerm struct {
	store     *orLeaseStore
	term      *candidate.Term
	holding   *kubelease.Holding
	maxOutage time.Duration
	renewers  renewers

	// mustStepDown is closed by beginStepDown.
	mustStepDown  chan struct{}
	beginStepDown func()

	mu         sync.Mutex
	life       lifetime
	lease      leaseState
	redis      redisState
	isReleased bool
}

func newOrLeaseTerm(s *orLeaseStore, won *candidate.Term, holding *kubelease.Holding, claim kubelease.Claim, sent boottime.Instant) *orLeaseTerm {
	t := &orLeaseTerm{
		store: s, term: won, holding: holding, mustStepDown: make(chan struct{}),
		maxOutage: kubelease.MaxOutage(s.cfg.MaxAPIOutage, claim.LeaseDuration),
		renewers:  renewers{leaseIsDue: newSignal(), redisIsDue: newSignal(), hasResult: newSignal()},
		lease:     leaseState{claim: claim, validUntil: sent.Add(s.cfg.Manager.Validity(claim.LeaseDuration))},
		redis:     redisState{metadata: won.FirstMetadata()},
	}
	t.beginStepDown = sync.OnceFunc(func() { close(t.mustStepDown) })
	t.mu.Lock() // The timer may fire at once.
	defer t.mu.Unlock()
	t.life = newLifetime(time.AfterFunc(t.lease.validUntil.Until(), t.expireIfDue))
	t.renewers.ctx, t.renewers.stop = context.WithCancel(t.life.ctx)
	return t
}

// ValidUntil returns the end of the validity, or the zero Time after it.
func (t *orLeaseTerm) ValidUntil() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkValidity()
}

// checkValidity ends a term whose validity is over, and otherwise returns the end of the validity. The caller holds t.mu. Call it before
// a confirmation is counted, and after anything that shortens the validity.
func (t *orLeaseTerm) checkValidity() time.Time {
	if t.life.ctx.Err() != nil {
		return time.Time{}
	}
	now := time.Now()
	v := t.lease.validity(&t.redis, now)
	if v.Left() <= 0 {
		t.life.lose(t.explainExpiry())
		return time.Time{}
	}
	t.life.expiry.Reset(v.Left())
	return now.Add(v.Left())
}

func (t *orLeaseTerm) explainExpiry() candidate.Loss {
	if t.lease.renewal.err == nil {
		return candidate.Loss{Reason: redlock.LossExpired, Why: errors.New("its validity is over: the process was paused, or no store has answered")}
	}
	return candidate.Loss{Reason: redlock.LossUnreachable, Why: t.explainFailure()}
}

// expireIfDue ends the term if its validity is over. The timer alone would be late after a pause of the process.
func (t *orLeaseTerm) expireIfDue() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.checkValidity()
}

func (t *orLeaseTerm) Held() bool { return !t.ValidUntil().IsZero() }

func (t *orLeaseTerm) Lost() <-chan struct{} {
	t.expireIfDue()
	return t.life.lost
}

func (t *orLeaseTerm) Err() error {
	t.expireIfDue()
	return context.Cause(t.life.ctx)
}

func (t *orLeaseTerm) Context(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := context.AfterFunc(t.life.ctx, func() { cancel(context.Cause(t.life.ctx)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

func (t *orLeaseTerm) ReleaseRequested() <-chan struct{} { return t.mustStepDown }

func (t *orLeaseTerm) StopRenewing() { t.renewers.stop() }

// SetMetadata replaces the metadata of the copy in Redis, and of all later ones.
func (t *orLeaseTerm) SetMetadata(ctx context.Context, metadata string) error {
	t.mu.Lock()
	t.redis.metadata = metadata
	latest := t.redis.copy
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
	default: // err is not wrapped, because its ErrLockLost would say that the whole term is lost.
		return fmt.Errorf("%w: %v", redlock.ErrInconclusive, err)
	}
}

func (t *orLeaseTerm) GiveNotice(ctx context.Context, ending wire.Ending) {
	t.mu.Lock()
	latest := t.redis.copy
	t.mu.Unlock()
	if latest != nil {
		latest.GiveNotice(ctx, ending)
	}
}

// Supersede makes the leader step down, and leaves the epoch on the Lease for the next term to exceed.
func (t *orLeaseTerm) Supersede(_ context.Context, epoch uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.checkValidity().IsZero() {
		return context.Cause(t.life.ctx)
	}
	t.lease.claim.Epoch = max(t.lease.claim.Epoch, epoch)
	t.renewers.leaseIsDue.send()
	t.beginStepDown()
	return nil
}

// maxCopyReleaseTime bounds the wait for Redis once the Lease is released. With the usual RetryPeriod, a follower that still sees the copy
// waits a little longer than that, so the process can exit first.
const maxCopyReleaseTime = 150 * time.Millisecond

// Release ends the term, and then releases both stores. One is enough for the followers.
func (t *orLeaseTerm) Release(ctx context.Context, reason redlock.EndReason, ending wire.Ending) error {
	t.mu.Lock()
	t.checkValidity()
	t.life.end(redlock.ErrNotHeld)
	claim, isAPIFailing, wasReleased := t.lease.claim, !t.lease.isRenewed(), t.isReleased
	t.isReleased = true
	t.mu.Unlock()
	if wasReleased {
		return redlock.ErrNotHeld
	}
	leaseErr, redisErr := t.store.releaseBoth(ctx, t.holding, claim, isAPIFailing, func(isLeaseReleased bool) error {
		if isLeaseReleased {
			return t.releaseCopy(ctx, min(t.store.cfg.RetryPeriod/2, maxCopyReleaseTime), reason, ending)
		}
		return t.releaseCopy(ctx, claim.LeaseDuration, reason, ending)
	})
	switch cause := context.Cause(t.life.ctx); {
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

// abandon ends the renewals of a term that is not released, and removes its mark. So nobody has to wait for
// MaxAPIOutage, also if Redis goes away now.
func (t *orLeaseTerm) abandon() {
	t.renewers.stop()
	t.mu.Lock()
	claim, validUntil := t.lease.claim, t.checkValidity()
	drift := claim.LeaseDuration - t.store.cfg.Manager.Validity(claim.LeaseDuration)
	// Each write makes followers begin their wait again, so this one states only the time that is left.
	claim.Stated = min(time.Until(validUntil)+drift, claim.LeaseDuration)
	removesMark := !validUntil.IsZero() && t.lease.mayBeMarked && t.lease.validUntil.Until() > 0
	if removesMark {
		t.setMark(orlease.NoCopy)
	}
	t.mu.Unlock()
	if removesMark {
		_ = writeLast(context.Background(), callTimeout(claim.LeaseDuration), func(ctx context.Context) error {
			_, err := t.holding.Renew(ctx, claim) // After a failure the copy expires, which is enough for followers with OrLease.
			return err
		})
	}
	t.renewers.Wait()
}

// whyCutOff returns why the term cannot renew its Kubernetes Lease, or nil if it can.
func (t *orLeaseTerm) whyCutOff() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lease.isRenewed() {
		return nil
	}
	return cmp.Or(t.lease.renewal.err, errors.New("the API server does not answer in time"))
}

// shorten ends the renewals, and makes the term expire after ttl in the stores that answer. The term first stops counting on the
// longer validity.
func (t *orLeaseTerm) shorten(ctx context.Context, ttl time.Duration) (err error) {
	t.renewers.stop()
	t.mu.Lock()
	claim, latest := t.lease.claim, t.redis.copy
	writesLease := t.lease.isRenewed()
	if end := boottime.Now().Add(t.store.cfg.Manager.Validity(ttl)); t.lease.validUntil.After(end) {
		t.lease.validUntil = end
	}
	if writesLease {
		t.setMark(orlease.NoCopy)
	}
	t.checkValidity()
	t.mu.Unlock()
	if latest != nil && latest.Held() {
		err = latest.Extend(ctx, ttl)
	}
	if writesLease {
		claim.Stated = ttl
		_, err = t.holding.Renew(ctx, claim)
	}
	return err
}
