package kubelock

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/internal/outage"
	"github.com/ndyakov/go-redlock/redlock"
)

// This file has what a candidate with OrLease tells the person on call.

// logRedis takes the result of a follower's read of Redis.
func (s *orLeaseStore) logRedis(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	s.lacksRedis.Store(err != nil)
	switch news, lasted := s.redisLog.Record(err != nil, time.Now()); {
	case news == outage.Begins:
		s.info("Redis cannot be used; following the Kubernetes Lease alone", "reason", candidate.Explain(err))
	case news == outage.Lasts && s.waitLog == outage.Tracker{}: // Stay silent while logWait logs reminders with the same error.
		s.info("Redis still cannot be used", "for", lasted, "reason", candidate.Explain(err))
	case news == outage.Ends:
		s.info("Redis can be used again", "after", lasted)
	}
}

// logWait says why a follower waits for longer than it would with a plain Lease, and how to end that wait.
func (s *orLeaseStore) logWait() {
	f := s.follower
	isOverdue := f.Lease.Server != "" && f.Answered >= f.Lease.LeaseDuration && f.Next() != orlease.Take
	if isOverdue && s.redisErr == nil { // The follower sees the leader, or will soon pass its vacancy check.
		return
	}
	news, _ := s.waitLog.Record(isOverdue, time.Now())
	if news != outage.Begins && news != outage.Lasts {
		return
	}
	const message = "Waiting for a leader that may still live on Redis: it does not renew the Kubernetes Lease, " +
		"and this replica cannot check its copy in Redis"
	leader, reason, left := s.leader.HolderIdentity, candidate.Explain(s.redisErr), (f.Lease.Duration - f.Unchanged).Round(time.Second)
	remedy := fmt.Sprintf("if you are sure that the leader's process is dead, run: kubectl patch lease -n %s %s -p 'spec: {holderIdentity: null}'",
		s.cfg.Namespace, s.candidate.LeaseName)
	s.info(message, "leader", leader, "reason", reason, "left", left.String(), "maxAPIOutage", f.Lease.Duration.String(), "remedy", remedy)
	if news == outage.Begins {
		s.recordEvent(corev1.EventTypeWarning, "WaitingForLeader",
			fmt.Sprintf("%s waits for up to %v more, because %s may still lead on Redis, which it cannot check (%s); %s",
				s.cfg.Identity, left, leader, reason, remedy))
	}
}

// recordProblem records the result of a leader's renewal in one store, and logs what is new.
func (t *orLeaseTerm) recordProblem(store string, err error) (hasChanged bool) {
	if t.renewers.ctx.Err() != nil {
		return false
	}
	t.mu.Lock()
	news, lasted := t.status(store).record(err, time.Now())
	t.mu.Unlock()
	if news == outage.NoNews {
		return false
	}

	name, outlook := t.describeOutage(store)
	switch epoch := t.term.Epoch; news {
	case outage.Begins:
		t.store.info(name+" cannot be used; "+outlook, "store", store, "epoch", epoch, "reason", candidate.Explain(err))
	case outage.Lasts:
		t.store.info(name+" still cannot be used; "+outlook, "store", store, "epoch", epoch, "for", lasted, "reason", candidate.Explain(err))
	case outage.Ends:
		t.store.info(name+" can be used again", "store", store, "epoch", epoch, "after", lasted)
	}
	return news == outage.Begins || news == outage.Ends
}

// describeOutage returns the name of a store for a person, and what its outage means for the leader.
func (t *orLeaseTerm) describeOutage(store string) (name, outlook string) {
	if store == redisName {
		return "Redis", "the leader stays while it has the Kubernetes Lease"
	}
	return "The Kubernetes Lease", fmt.Sprintf("the leader stays while it has Redis, for MaxAPIOutage (%v) at most", t.maxOutage)
}

// explainFailure says why no renewal counts. The caller holds t.mu.
func (t *orLeaseTerm) explainFailure() error {
	leaseErr := t.lease.renewal.err
	if leaseErr == nil {
		leaseErr = context.DeadlineExceeded
	}
	age := (t.store.cfg.Manager.Validity(t.lease.claim.LeaseDuration) - t.lease.validUntil.Until()).Round(time.Second)
	inRedis := "Redis has no copy of the term that the Lease names"
	switch {
	case t.redis.renewal.err != nil:
		inRedis = "Redis fails too (" + candidate.Explain(t.redis.renewal.err) + ")"
	case t.lease.marks(&t.redis) && t.redis.copy.Held() && t.lease.markValidUntil.After(t.lease.validUntil):
		inRedis = fmt.Sprintf("a leader may rely on Redis only for MaxAPIOutage, %v", t.maxOutage)
	}
	return fmt.Errorf("the API server has confirmed no write of the Lease for %v, and %s: %w", age, inRedis, leaseErr)
}

// inconclusive is redlock.ErrInconclusive without its text, which blames the nodes of Redis.
type inconclusive struct {
	why error

	// ended is the error of the caller's context, if that has ended the call.
	ended error
}

func (e inconclusive) Error() string { return e.why.Error() }
func (e inconclusive) Unwrap() error { return errors.Join(redlock.ErrInconclusive, e.why, e.ended) }
