package kubelock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/internal/outage"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// orLeaseStore elects with Config.OrLease. Package orlease tells the rules and decides; this file carries out the steps of a follower,
// and orLeaseTerm those of a leader.
type orLeaseStore struct {
	*leaseStore

	// observed and redisErr are the results of the last read of Redis.
	observed candidate.Observation
	redisErr error

	redisLog, waitLog outage.Tracker

	// lacksRedis is true while this candidate follows, and its last read of Redis has failed.
	lacksRedis atomic.Bool
}

// Logs and metrics use these names for the stores.
const leaseName, redisName = "lease", "redis"

func newOrLeaseStore(l *Lock) (store, error) {
	base, err := newLeaseStore(l, "OrLease", l.cfg.OrLease)
	if err != nil {
		return nil, err
	}
	s := &orLeaseStore{leaseStore: base}
	l.candidate.LeaseName = cmp.Or(l.cfg.OrLease.Name, l.cfg.Name)
	base.readRedis = s.follow
	for _, name := range []string{leaseName, redisName} {
		l.metrics.AddStore(l.candidate.Election, name, func() bool {
			t := l.currentTerm()
			return t.held() && t.Lease.(*orLeaseTerm).problem(name) != nil
		})
	}
	l.metrics.AddFollower(l.candidate.Election, s.lacksRedis.Load)
	return s, nil
}

func (s *orLeaseStore) probe(ctx context.Context) error {
	if err := s.probeRedis(ctx); candidate.RefusesUser(err) {
		return err
	}
	return s.probeLease(ctx)
}

// follow reads Redis, and carries out the next step. It leaves the step Take to the elector, which then calls acquire.
func (s *orLeaseStore) follow(ctx context.Context) (mayTake bool, again time.Duration, _ error) {
	inRedis, cancel := context.WithTimeout(ctx, s.redisTimeout())
	defer cancel()
	s.observeRedis(inRedis)
	if s.follower.Next() == orlease.Write {
		s.tryWrite(ctx)
	}
	switch s.follower.Next() {
	case orlease.CheckVacancy:
		s.checkVacancy(ctx)
	case orlease.Ask:
		s.askToStepDown(ctx)
	}
	s.logWait()
	if s.follower.Next() == orlease.Take {
		left := s.yieldTimeLeft()
		return left <= 0, left, nil
	}
	s.freeSince = time.Time{}
	if err := s.explainWait(); err != nil {
		return false, 0, err
	}
	if s.follower.Redis == orlease.HasLeader {
		return false, s.observed.TTL, nil // The next read comes when the copy expires, before a leader of another cluster can take the key.
	}
	return false, s.cfg.PollPeriod, nil
}

// explainWait returns an error if an expired Lease may not be taken, and waiting may not help.
func (s *orLeaseStore) explainWait() error {
	obstacle := s.redisErr
	if s.follower.Redis == orlease.HasOther && s.follower.Unchanged > 2*s.follower.Lease.LeaseDuration {
		obstacle = fmt.Errorf("%w, that of %q", errRedisTaken, s.observed.HolderIdentity)
	}
	if obstacle == nil || !s.follower.Lease.NeedsRedis || !s.follower.IsExpired() {
		return nil
	}
	return fmt.Errorf("the last term began with both stores, so the next one needs Redis too; if no Pod with AndLease or of an "+
		"earlier release is left, remove the annotations of the Kubernetes Lease: %w", obstacle)
}

// redisTimeout bounds a read of Redis. A slow Redis must not delay the next read of the Lease, unless a vacancy check may save a long wait.
func (s *orLeaseStore) redisTimeout() time.Duration {
	lease := s.follower.Lease
	switch {
	case lease.NeedsRedis && s.follower.IsExpired() || lease.Server != "" && s.follower.Unchanged > 2*s.cfg.RetryPeriod:
		return callTimeout(s.leaseDuration())
	case !lease.IsHeld && time.Since(s.crashEndedAt) < s.cfg.RetryPeriod:
		// The read is cut short, because nobody leads after the crash, and the Lease can be taken without Redis.
		return s.candidate.HeadStart()
	default:
		return s.cfg.RetryPeriod / 2
	}
}

// delayDuration returns the length of the lock delay that this candidate begins if it finds that Redis has lost data.
func (s *orLeaseStore) delayDuration() time.Duration {
	if lease := s.follower.Lease; lease.Server != "" {
		return lease.LeaseDuration
	}
	return s.leaseDuration()
}

func (s *orLeaseStore) observeRedis(ctx context.Context) {
	lease := s.follower.Lease
	if lease.Server != "" { // The mark shows that Redis has had a term, so a server without any record has lost data.
		s.candidate.RecordTerm(0)
	}
	observed, err := s.candidate.Observe(ctx, s.delayDuration(), s.request())
	if lease.Server != "" {
		err = cmp.Or(s.checkMark(observed.Holder), err)
	}
	s.logRedis(err)
	s.observed, s.redisErr = observed, err

	shown := orlease.HasOther
	switch {
	case err != nil:
		shown = orlease.Unknown
	case !observed.Held():
		shown = orlease.Free
	case s.isLeader(observed.Holder):
		shown = orlease.HasLeader
	case lease.Server != "" && observed.HolderIdentity == candidate.UnknownHolder:
		// The key holds the vacancy check of another follower, or the copy with damaged metadata.
		shown = orlease.Unknown
	}
	s.advanceClock()
	s.follower.RecordRedis(shown)
	if shown != orlease.HasLeader { // A leader of another cluster must not be challenged.
		observed.Holder = candidate.Holder{}
	}
	// Challenge only a leader that still renews the Lease. Any other is left to an orlease.Trial.
	if s.follower.Unchanged < 2*s.cfg.RetryPeriod {
		s.candidate.Challenge(ctx, observed, s.leaseDuration())
	}
}

// request returns what a follower adds to its reads and vacancy checks. With a mark, only the nodes in its Place count.
func (s *orLeaseStore) request() wire.Request {
	switch lease, place := s.follower.Lease, s.mark.Place; {
	case lease.NeedsRedis:
		return wire.Request{}
	case lease.Server != "":
		return s.candidate.Secondary(&place)
	default:
		return s.candidate.Secondary(nil)
	}
}

// checkMark returns an error if what this follower reads says nothing about the marked copy, even in its Place.
func (s *orLeaseStore) checkMark(h candidate.Holder) error {
	switch quorum := s.cfg.Manager.Quorum(); {
	case s.mark.Election != s.candidate.Election:
		return fmt.Errorf("the leader's election has the name %q in Redis, and this replica's has %q", s.mark.Election, s.candidate.Election)
	case quorum < s.mark.Quorum:
		return fmt.Errorf("a majority of the leader's Redis nodes is %d, but a majority of this replica's nodes is only %d", s.mark.Quorum, quorum)
	case h.HolderIdentity == candidate.UnknownHolder && h.TTL > s.follower.Lease.LeaseDuration:
		return fmt.Errorf("the key %s holds no term, and does not expire like one: delete it", s.candidate.Keys.Lease)
	default:
		return nil
	}
}

// isLeader reports whether h is the term that the Lease has named last.
func (s *orLeaseStore) isLeader(h candidate.Holder) bool {
	if s.follower.Lease.NeedsRedis { // Compare epochs, because a follower of an earlier format may have written its own name on the Lease.
		return h.Epoch == s.follower.Lease.Epoch
	}
	if s.follower.Lease.Server != "" && s.mark.Names(h) {
		return true
	}
	return h.HolderIdentity == s.leader.HolderIdentity && h.AcquireTime.Equal(s.leader.AcquireTime)
}

func (s *orLeaseStore) checkVacancy(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout(s.leaseDuration()))
	defer cancel()
	err := s.candidate.CheckVacancy(ctx, s.delayDuration(), s.request())
	s.advanceClock()
	if err == nil {
		s.follower.RecordVacancy()
	} else if !candidate.IsContended(err) {
		s.redisErr = err
	}
}

// tryWrite makes a write of an orlease.Trial.
func (s *orLeaseStore) tryWrite(ctx context.Context) {
	isLeaving := s.observed.Requested || s.observed.TTL < s.observed.LeaseDuration()/2
	if isLeaving { // A slow write would only delay the next term.
		return
	}
	if s.object == nil { // Others would take a Lease that a trial has created for a free one, so a dry run must do.
		s.follower.RecordWrite(s.client.DryRun(ctx, nil, s.leaseDuration()) == nil, 0)
		return
	}
	begin := time.Now()
	stored, err := s.client.TryWrite(ctx, s.object, s.leaseDuration())
	if apierrors.IsConflict(err) { // The next read shows whether the leader or another follower has written.
		return
	}
	if err == nil {
		s.object = stored
	}
	s.advanceClock()
	s.follower.RecordWrite(err == nil, time.Since(begin))
}

func (s *orLeaseStore) askToStepDown(ctx context.Context) {
	if s.observed.Requested {
		return
	}
	if s.cfg.Manager.RequestRelease(ctx, s.candidate.Keys.Lease) == nil { // After a failure the next read asks again.
		s.info("Asked the leader to step down: it does not renew the Kubernetes Lease, which this replica can write", "leader", s.leader.HolderIdentity)
	}
}

// yieldTimeLeft returns for how long a Lease that may be taken is still left to others, such as better candidates.
func (s *orLeaseStore) yieldTimeLeft() time.Duration {
	yield := s.candidate.YieldTime(s.observed)
	switch {
	case s.observed.ReservedForOther:
		yield = s.successorTime()
	case s.object == nil && s.observed.Held(): // Somebody may have deleted the Lease. The leader in Redis gets time to create it again.
		yield = max(yield, s.cfg.RetryPeriod*3/2)
	case s.follower.Redis == orlease.HasLeader: // The leader's release in Redis is on its way, and may name a successor.
		yield = max(yield, s.cfg.RetryPeriod/10)
	}
	return yield - s.recordFree()
}

// acquire begins a term with the Lease alone.
func (s *orLeaseStore) acquire(ctx context.Context, attempt candidate.Attempt) (*term, error) {
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	// The others get a head start only if Redis works, because otherwise they have not heard of the release.
	if wait := s.candidate.HeadStart(); wait > 0 && s.redisErr == nil {
		backoff.Sleep(ctx, wait)
	}
	if s.advanceClock(); s.follower.Next() != orlease.Take {
		return nil, errors.New("the last read did not find the Kubernetes Lease free")
	}
	ttl := attempt.LeaseDuration
	claim := kubelease.Claim{LeaseDuration: ttl, IsOrLease: true}
	attempt.Floor = s.epoch
	if claim.Epoch, err = s.candidate.NextEpoch(ctx, attempt); err != nil {
		return nil, err
	}
	holding, sent, err := s.take(ctx, &claim)
	if err != nil {
		return nil, err
	}
	won := s.candidate.NewTerm(attempt, claim.Epoch, claim.Began, s.observed.Reserved)
	if kubelease.WasReleased(s.object) {
		won.ReleasedEpoch = s.epoch
	}
	s.epoch = claim.Epoch
	s.redisLog, s.waitLog = outage.Tracker{}, outage.Tracker{}
	s.lacksRedis.Store(false)
	t := newOrLeaseTerm(s, won, holding, claim, sent)
	won.Lease = t
	if s.redisErr == nil { // The copy is stored now, so that the work finds its term in Redis when it begins.
		t.renewRedis(s.cfg.RetryPeriod / 2)
	}
	if !t.Held() {
		won.ReleaseLost(ctx)
		return nil, errors.New("the Kubernetes Lease was confirmed too late")
	}
	t.start()
	return &term{Term: won, abandon: t.abandon, shorten: t.shorten}, nil
}
