package kubelock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kubelease"
	"github.com/ndyakov/go-redlock/internal/pair"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// orLeaseStore elects with Config.OrLease. Package pair tells the rules and decides; this file carries out the steps of a follower,
// and orLeaseTerm those of a leader.
type orLeaseStore struct {
	*leaseStore
	sighting  candidate.Sighting // of the last read of Redis
	redisErr  error              // likewise
	freeSince time.Time          // this candidate may take the Lease; zero if it may not

	redisLog, waitLog outageLog
}

// The stores, as logs and metrics name them.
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
	return s, nil
}

func (s *orLeaseStore) probe(ctx context.Context) error {
	if err := s.probeRedis(ctx); candidate.RefusesUser(err) {
		return err
	}
	return s.probeLease(ctx)
}

// follow reads Redis, and takes the step that is due, unless that is to take the Lease.
func (s *orLeaseStore) follow(ctx context.Context) (mayTake bool, again time.Duration, _ error) {
	inRedis, cancel := context.WithTimeout(ctx, s.redisTimeout())
	defer cancel()
	s.sight(inRedis)
	if s.follower.Next() == pair.Write {
		s.tryWrite(ctx)
	}
	switch s.follower.Next() {
	case pair.Prove:
		s.prove(ctx)
	case pair.Ask:
		s.askToStepDown(ctx)
	}
	s.logWait()
	if s.follower.Next() == pair.Take {
		left := s.yieldTimeLeft()
		return left <= 0, left, nil
	}
	s.freeSince = time.Time{}
	if err := s.explainWait(); err != nil {
		return false, 0, err
	}
	if s.follower.Redis == pair.HasLeader {
		return false, s.sighting.TTL, nil // before the leader of another cluster takes the free lease
	}
	return false, s.cfg.PollPeriod, nil
}

// explainWait returns an error if an expired Lease may not be taken, and waiting may not help.
func (s *orLeaseStore) explainWait() error {
	obstacle := s.redisErr
	if s.follower.Redis == pair.HasOther && s.follower.Unchanged > 2*s.follower.Lease.LeaseDuration {
		obstacle = fmt.Errorf("%w, that of %q", errRedisTaken, s.sighting.HolderIdentity)
	}
	if obstacle == nil || !s.follower.Lease.NeedsRedis || !s.follower.IsExpired() {
		return nil
	}
	return fmt.Errorf("the last term began with both stores, so the next one needs Redis too; if no Pod with AndLease or of an "+
		"earlier release is left, remove the annotations of the Kubernetes Lease: %w", obstacle)
}

// redisTimeout bounds a read of Redis. A slow Redis must not delay the next read of the Lease, unless a proof may save a long wait.
func (s *orLeaseStore) redisTimeout() time.Duration {
	lease := s.follower.Lease
	switch {
	case lease.NeedsRedis && s.follower.IsExpired() || lease.Server != "" && s.follower.Unchanged > 2*s.cfg.RetryPeriod:
		return callTimeout(s.longestWait())
	case !lease.IsHeld && time.Since(s.crashEndedAt) < s.cfg.RetryPeriod: // nobody leads, and the next leader needs no Redis
		return s.candidate.HeadStart()
	default:
		return s.cfg.RetryPeriod / 2
	}
}

// delayDuration is that of a lock delay that this candidate begins.
func (s *orLeaseStore) delayDuration() time.Duration {
	if lease := s.follower.Lease; lease.Server != "" {
		return lease.LeaseDuration
	}
	return s.longestWait()
}

func (s *orLeaseStore) sight(ctx context.Context) {
	lease := s.follower.Lease
	if lease.Server != "" { // so a server without a record of that term has lost it
		s.candidate.NoteTerm(0)
	}
	sighting, err := s.candidate.Sight(ctx, s.delayDuration(), s.request())
	if lease.Server != "" {
		err = cmp.Or(s.checkMark(sighting.Holder), err)
	}
	s.logRedis(err)
	s.sighting, s.redisErr = sighting, err

	shown := pair.HasOther
	switch {
	case err != nil:
		shown = pair.Unknown
	case !sighting.Held():
		shown = pair.Free
	case s.isLeader(sighting.Holder):
		shown = pair.HasLeader
	case lease.Server != "" && sighting.HolderIdentity == candidate.UnknownHolder: // This is a proof, or the copy with damaged metadata.
		shown = pair.Unknown
	}
	s.passTime()
	s.follower.NoteRedis(shown, lease.Server)
	if shown != pair.HasLeader { // the ranks of another cluster are not ours to compare
		sighting.Holder = candidate.Holder{}
	}
	if s.follower.Unchanged < 2*s.cfg.RetryPeriod { // Only a pair.Trial may depose a leader that does not renew the Lease.
		s.candidate.Challenge(ctx, sighting, s.longestWait())
	}
}

// request returns what a follower adds to its reads and proofs. With a mark, only the nodes in its Place count.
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
		return fmt.Errorf("a majority of the leader's Redis nodes is %d, and one of this replica's is only %d", s.mark.Quorum, quorum)
	case h.HolderIdentity == candidate.UnknownHolder && h.TTL > s.follower.Lease.LeaseDuration:
		return fmt.Errorf("the key %s holds no term, and does not expire like one: delete it", s.candidate.Keys.Lease)
	default:
		return nil
	}
}

// isLeader reports whether h is the term that the Lease has named last.
func (s *orLeaseStore) isLeader(h candidate.Holder) bool {
	if s.follower.Lease.NeedsRedis { // a follower may have written its own name since
		return h.Epoch == s.follower.Lease.Epoch
	}
	if s.follower.Lease.Server != "" && s.mark.Names(h) {
		return true
	}
	return h.HolderIdentity == s.leader.HolderIdentity && h.AcquireTime.Equal(s.leader.AcquireTime)
}

func (s *orLeaseStore) prove(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout(s.longestWait()))
	defer cancel()
	err := s.candidate.Prove(ctx, s.delayDuration(), s.request())
	s.passTime()
	if err == nil {
		s.follower.NoteProof(s.follower.Lease.Server)
	} else if !candidate.IsContended(err) {
		s.redisErr = err
	}
}

// tryWrite makes a write of a pair.Trial.
func (s *orLeaseStore) tryWrite(ctx context.Context) {
	isLeaving := s.sighting.Requested || s.sighting.TTL < s.sighting.LeaseDuration()/2
	if isLeaving { // A slow write would only delay the next term.
		return
	}
	if s.object == nil { // Others would take a Lease that a trial has created for a free one, so a dry run must do.
		s.follower.RecordWrite(s.client.DryRun(ctx, nil, s.longestWait()) == nil, 0)
		return
	}
	begin := time.Now()
	stored, err := s.client.TryWrite(ctx, s.object, s.longestWait())
	if apierrors.IsConflict(err) { // The next read shows whether the leader or another follower has written.
		return
	}
	if err == nil {
		s.object = stored
	}
	s.passTime()
	s.follower.RecordWrite(err == nil, time.Since(begin))
}

func (s *orLeaseStore) askToStepDown(ctx context.Context) {
	if s.sighting.Requested {
		return
	}
	if s.cfg.Manager.RequestRelease(ctx, s.candidate.Keys.Lease) == nil { // after a failure the next read asks again
		s.info("Asked the leader to step down: it does not renew the Kubernetes Lease, which this replica can write", "leader", s.leader.HolderIdentity)
	}
}

// yieldTimeLeft returns for how long a Lease that may be taken is still left to others, such as better candidates.
func (s *orLeaseStore) yieldTimeLeft() time.Duration {
	if s.freeSince.IsZero() {
		s.freeSince = time.Now()
	}
	yield := s.candidate.YieldTime(s.sighting)
	switch {
	case s.object == nil && s.sighting.Held(): // the Lease may have been deleted under that leader, which then creates it again
		yield = max(yield, s.cfg.RetryPeriod*3/2)
	case s.follower.Redis == pair.HasLeader: // its release there is on the way, and may name a successor
		yield = max(yield, s.cfg.RetryPeriod/10)
	}
	return yield - time.Since(s.freeSince)
}

// acquire begins a term with the Lease alone.
func (s *orLeaseStore) acquire(ctx context.Context, attempt candidate.Attempt) (*term, error) {
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	if wait := s.candidate.HeadStart(); wait > 0 && s.redisErr == nil { // without Redis nobody has heard of the release
		backoff.Sleep(ctx, wait)
	}
	if s.passTime(); s.follower.Next() != pair.Take {
		return nil, errors.New("the last read has not found the Kubernetes Lease free")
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
	won := s.candidate.NewTerm(attempt, claim.Epoch, claim.Began, s.sighting.Reserved)
	if kubelease.WasReleased(s.object) {
		won.ReleasedEpoch = s.epoch
	}
	s.epoch, s.freeSince = claim.Epoch, time.Time{}
	s.redisLog, s.waitLog = outageLog{}, outageLog{}
	t := newOrLeaseTerm(s, won, holding, claim, sent)
	won.Lease = t
	if s.redisErr == nil { // so that the work finds its term in Redis
		t.renewRedis(s.cfg.RetryPeriod / 2)
	}
	if !t.Held() {
		won.ReleaseLost(ctx)
		return nil, errors.New("the Kubernetes Lease was confirmed too late")
	}
	t.start()
	return &term{Term: won, abandon: t.abandon}, nil
}
