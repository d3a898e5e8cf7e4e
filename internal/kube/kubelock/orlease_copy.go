package kubelock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock"
)

// renewRedis renews the copy. If there is none, it takes up to timeout to store one.
func (t *orLeaseTerm) renewRedis(timeout time.Duration) {
	t.mu.Lock()
	latest := t.redis.copy
	t.mu.Unlock()
	var err error
	if latest != nil {
		err = t.extendCopy(latest)
	}
	// The copy of a term that is lost stays until its work has returned.
	if (latest == nil || !latest.Held()) && t.Held() && t.renewers.ctx.Err() == nil {
		if lost := t.dropCopy(); lost != nil {
			t.renewers.leaseIsDue.send()
			_ = lost.Release(t.renewers.ctx, redlock.EndReleased, wire.Ending{}) // The Manager repeats a failed release.
		}
		err = t.storeCopy(timeout)
	}
	if hasChanged := t.recordProblem(redisName, err); hasChanged || err == nil && (latest == nil || !latest.Held()) {
		t.renewers.leaseIsDue.send() // The mark has to change.
	}
}

// extendCopy waits for one RetryPeriod. A later answer still extends the copy, but Redis is then too slow to be worth a mark.
func (t *orLeaseTerm) extendCopy(c *candidate.Copy) error {
	ctx, cancel := context.WithTimeout(t.renewers.ctx, t.store.cfg.RetryPeriod)
	defer cancel()
	err := c.Extend(ctx, t.term.LeaseDuration())
	select {
	case <-c.ReleaseRequested():
		t.recordRequest()
	default:
	}
	if err != nil {
		return err
	}
	return t.locate(c, false)
}

// locate records where the copy is, for the next mark. It returns an error if a follower's vacancy check would not count there. A
// server without an ID is no error, because users may deny INFO on purpose.
func (t *orLeaseTerm) locate(c *candidate.Copy, logsMissingID bool) error {
	place, err := c.Locate()
	t.mu.Lock()
	if err == nil {
		t.redis.place = &place
	}
	lacksID := errors.Is(err, wire.ErrNoID) && t.redis.place == nil
	t.mu.Unlock()
	if !lacksID {
		return err
	}
	if logsMissingID {
		t.store.info("Redis does not tell its ID, so this term lasts only while the Kubernetes Lease does", "reason", err.Error())
	}
	return nil
}

// recordRequest takes a request to step down. While the Lease is valid, nobody can take over unless the leader releases it. So the
// leader stays until the API server has confirmed another write, or the Lease has expired.
func (t *orLeaseTerm) recordRequest() {
	t.mu.Lock()
	t.redis.asksToStepDown = true
	hasExpired := t.lease.validUntil.Until() <= 0
	t.mu.Unlock()
	if hasExpired {
		t.stepDown()
	}
	t.renewers.leaseIsDue.send()
}

// stepDown tells the work at once, instead of at the elector's next renewal.
func (t *orLeaseTerm) stepDown() {
	t.beginStepDown()
	if current := t.store.currentTerm(); current != nil {
		t.store.stepDownIfAsked(current)
	}
}

var errRedisTaken = errors.New("Redis has the lease of another term")

func (t *orLeaseTerm) storeCopy(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(t.renewers.ctx, timeout)
	defer cancel()
	if errors.Is(t.problem(redisName), errRedisTaken) {
		if err := t.checkForOtherTerm(ctx); err != nil {
			return err
		}
	}
	t.mu.Lock()
	metadata := t.redis.metadata
	t.mu.Unlock()
	stored, err := t.term.Copy(ctx, metadata)
	if candidate.IsContended(err) {
		return cmp.Or(t.checkForOtherTerm(ctx), err)
	}
	if err != nil {
		return err
	}
	isFirst := t.adoptCopy(stored, metadata) == 1
	held, _ := stored.Context(context.Background()) // The context ends with the copy, so it needs no cancel.
	context.AfterFunc(held, t.expireIfDue)
	return t.locate(stored, isFirst)
}

// adoptCopy makes c the latest copy, and returns its number. It first stores metadata that has changed while c was on its way.
func (t *orLeaseTerm) adoptCopy(c *candidate.Copy, metadata string) orlease.CopyID {
	t.mu.Lock()
	defer t.mu.Unlock()
	for metadata != t.redis.metadata {
		metadata = t.redis.metadata
		t.mu.Unlock()
		// A failure can be ignored: the caller that changed the metadata got ErrInconclusive, and may try again.
		_ = c.SetMetadata(t.renewers.ctx, metadata)
		t.mu.Lock()
	}
	t.redis.copy, t.redis.copyID, t.redis.place = c, t.redis.copyID+1, nil
	return t.redis.copyID
}

// checkForOtherTerm returns an error while Redis has another term, and for two RetryPeriods after that. In that time the followers in
// another cluster can check that their leader has gone.
func (t *orLeaseTerm) checkForOtherTerm(ctx context.Context) error {
	other, err := candidate.Read(ctx, t.store.cfg.Manager, t.store.candidate.Keys)
	switch {
	case other.Held() && other.HolderIdentity != candidate.UnknownHolder: // A vacancy check has no identity.
		t.redis.otherSeenAt = time.Now()
		return fmt.Errorf("%w, that of %q: if it runs in another cluster, give each cluster its own name or database", errRedisTaken, other.HolderIdentity)
	case time.Since(t.redis.otherSeenAt) < 2*t.store.cfg.RetryPeriod:
		return errRedisTaken
	default:
		return err
	}
}

// dropCopy returns the latest copy, or nil, for the caller to release.
func (t *orLeaseTerm) dropCopy() *candidate.Copy {
	t.mu.Lock()
	defer t.mu.Unlock()
	latest := t.redis.copy
	t.redis.copy = nil
	t.checkValidity()
	return latest
}
