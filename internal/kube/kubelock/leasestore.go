package kubelock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
	"github.com/ndyakov/go-redlock/redlock"
)

// leaseStore is what orLeaseStore and andLeaseStore share: a follower of a Kubernetes Lease.
type leaseStore struct {
	*Lock
	client *kubelease.Client

	// readRedis reads Redis after the Lease. It reports whether this candidate may take the Lease, and after how long to read again.
	readRedis func(ctx context.Context) (mayTake bool, again time.Duration, _ error)

	// turn is a lock for the fields below. A read or an acquisition holds it. It is a channel, so that a context can end the wait.
	turn chan struct{}

	follower   orlease.Follower
	advancedAt time.Time             // The follower has been told of all time up to this moment.
	object     *coordinationv1.Lease // The last read has returned this Lease, or nil if there was none.
	mark       kubelease.Mark        // The mark stays known when the Lease is deleted.
	epoch      uint64                // No read of the Lease has shown a higher epoch.
	leader     candidate.Holder      // The leader stays known when the Lease is released.

	// began is the AcquireTime of our unconfirmed writes, or zero. It lets us recognise a write whose answer was lost.
	began time.Time

	// freeSince is since when this candidate may take the Lease, or zero while it may not.
	freeSince time.Time

	// crashEndedAt is when this candidate released the Lease of a crashed leader.
	crashEndedAt time.Time
}

// newLeaseStore returns the store for the Lease in this field of the Config.
func newLeaseStore(l *Lock, field string, lease *Lease) (*leaseStore, error) {
	switch {
	case lease.Client == nil:
		return nil, fmt.Errorf("%s.Client is nil: set it to clientset.CoordinationV1()", field)
	case l.cfg.Namespace == "":
		return nil, fmt.Errorf(`Namespace is "": %s needs that of the Lease`, field)
	}
	name, election := cmp.Or(lease.Name, l.cfg.Name), l.cfg.APIServer
	if election == nil {
		probe := kubelease.Probe(lease.Client, l.cfg.Namespace, name)
		election = kubeapi.NewElection(kubeapi.ElectionConfig{LeaseDuration: l.leaseDuration, ReadLease: probe, Log: l.info})
	}
	client := kubelease.New(kubelease.Config{
		Client: lease.Client, Namespace: l.cfg.Namespace, Name: name, Identity: l.cfg.Identity, Labels: lease.Labels, Election: election,
	})
	l.cfg.APIServer, l.eventSubject = election, client.Latest
	s := &leaseStore{Lock: l, client: client, turn: make(chan struct{}, 1), advancedAt: time.Now()}
	s.leader.HolderIdentity = candidate.UnknownHolder
	return s, nil
}

func (s *leaseStore) awaitTurn(ctx context.Context) (leave func(), _ error) {
	select {
	case s.turn <- struct{}{}:
		return func() { <-s.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// observe answers without the network while there is a term: a store that hangs must not delay its renewal or its end.
func (s *leaseStore) observe(ctx context.Context) (*observation, error) {
	switch t := s.currentTerm(); {
	case t.held():
		return s.observation(t.Holder(), t), nil
	case t != nil && s.hasLedIn(t):
		return vacancy(t.Holder().LeaderTransitions), nil
	}
	o, err := s.read(ctx)
	if err != nil {
		return nil, s.wrap("reading", err)
	}
	return o, nil
}

// read reads both stores. The Lease is first: a candidate without the API server must not wait in Redis as one that can lead.
func (s *leaseStore) read(ctx context.Context) (*observation, error) {
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	begin := time.Now()
	if err := s.readLease(ctx); err != nil {
		return nil, err
	}
	if s.follower.IsExpired() {
		if err := s.awaitHealth(ctx); err != nil {
			return nil, err
		}
	}
	mayTake, again := false, s.cfg.PollPeriod
	if s.canBeginTerm() == nil {
		if mayTake, again, err = s.readRedis(ctx); err != nil {
			return nil, err
		}
	}
	if mayTake {
		return vacancy(s.leader.LeaderTransitions), nil
	}
	o := s.observation(s.leader, nil)
	s.advanceClock()
	o.readAgainIn = s.follower.NextDeadline(min(again, s.cfg.PollPeriod-time.Since(begin)))
	return o, nil
}

// observation returns the observation of a holder. Its raw bytes change with every call, because this store decides when a holder has expired,
// and not client-go.
func (s *leaseStore) observation(h candidate.Holder, t *term) *observation {
	o := s.newObservation(h, t)
	o.record.LeaseDurationSeconds = max(o.record.LeaseDurationSeconds, 1)
	if object := s.client.Latest(); object != nil {
		o.record.RenewTime = rl.LeaseSpecToLeaderElectionRecord(&object.Spec).RenewTime
	}
	o.reportedExpiry = time.Now()
	o.encode()
	return o
}

func (s *leaseStore) readLease(ctx context.Context) error {
	begin := time.Now()
	object, err := s.client.Read(ctx, s.leaseDuration())
	s.advanceClock()
	if ctx.Err() == nil {
		s.follower.RecordReadTime(err == nil, time.Since(begin))
	}
	// A new connection may work. After an error the elector would sleep before it tries again.
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		s.follower.RecordFailure()
		object, err = s.client.Read(ctx, s.leaseDuration())
	}
	if err == nil {
		object = s.releaseIfCrashed(ctx, object)
	}
	s.advanceClock()
	if err != nil {
		s.follower.RecordFailure()
		return err
	}
	s.recordLease(object)
	return nil
}

func metadataOf(object *coordinationv1.Lease) candidate.Metadata {
	record := rl.LeaseSpecToLeaderElectionRecord(&object.Spec)
	return candidate.Metadata{
		HolderIdentity: record.HolderIdentity, LeaseDurationSeconds: record.LeaseDurationSeconds,
		AcquireTime: record.AcquireTime.Truncate(time.Second), LeaderTransitions: record.LeaderTransitions,
	}
}

func (s *leaseStore) advanceClock() {
	now := time.Now()
	s.follower.Pass(now.Sub(s.advancedAt))
	s.advancedAt = now
}

func (s *leaseStore) recordLease(object *coordinationv1.Lease) {
	if s.object = object; object == nil {
		s.follower.RecordMissing(s.leaseDuration())
		return
	}
	lease := kubelease.Describe(object, s.leaseDuration(), s.candidate.HasEpochs())
	switch {
	case s.client.Names(object, s.began): // Our own write has arrived, but its answer was lost.
		lease.IsHeld = false
	case s.client.HasTerm(object, s.cfg.LastTerm.epoch): // As with client-go, a program in a loop does not wait for itself.
		lease.IsHeld = false
	case lease.IsHeld:
		s.began = time.Time{}
		s.leader = candidate.Holder{Metadata: metadataOf(object)}
		s.candidate.RecordLeader(s.leader)
	default:
		s.leader.LeaderTransitions = metadataOf(object).LeaderTransitions
	}
	s.epoch, s.mark = max(s.epoch, kubelease.Epoch(object)), kubelease.MarkOf(object)
	s.follower.RecordLease(lease)
}

// recordFree records that this candidate may take the Lease, and returns for how long it could.
func (s *leaseStore) recordFree() time.Duration {
	if s.freeSince.IsZero() {
		s.freeSince = time.Now()
	}
	return time.Since(s.freeSince)
}

// successorTime returns for how long a free Lease is left to a named successor: as long as Redis
// reserves a lease, and longer than a poll, by which the successor may see an expiry later.
func (s *leaseStore) successorTime() time.Duration {
	return max(s.leaseDuration()*3/10, s.cfg.PollPeriod+s.cfg.RetryPeriod/2)
}

func (s *leaseStore) awaitChange(ctx context.Context, w *redlock.Watch, o *observation) error {
	w.Poll = s.cfg.PollPeriod
	return w.Wait(ctx, o.readAgainIn)
}

// take writes the claim over the Lease of the last read, and sets its Began and Instance. The caller has the turn.
func (s *leaseStore) take(ctx context.Context, claim *kubelease.Claim) (*kubelease.Holding, boottime.Instant, error) {
	if s.began.IsZero() {
		s.began = time.Now()
	}
	claim.Began, claim.Instance = s.began, s.candidate.Instance()
	holding, sent, err := s.client.Take(ctx, s.object, *claim)
	s.follower.RecordFailure() // Whatever the result, the last read is out of date.
	if err == nil {
		s.began, s.freeSince = time.Time{}, time.Time{}
		s.follower.RecordLease(orlease.Lease{Version: "taken", IsHeld: true, Duration: claim.LeaseDuration})
	}
	return holding, sent, err
}

// probeLease finds missing rights on the Lease. Any other error of the dry run may come from a webhook of this very Pod, which gets
// no requests before the Pod is ready.
func (s *leaseStore) probeLease(ctx context.Context) error {
	object, err := s.client.Read(ctx, s.leaseDuration())
	if err != nil {
		return err
	}
	if err := s.client.DryRun(ctx, object, s.leaseDuration()); apierrors.IsForbidden(err) {
		return err
	}
	return nil
}

// writeLast makes the last write of a term. No later renewal makes up for a failure, so it tries twice.
func writeLast(ctx context.Context, timeout time.Duration, write func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := write(ctx)
	if err != nil && ctx.Err() == nil {
		err = write(ctx)
	}
	return err
}

// releaseLease gives up if the server answers nothing within patience. A slow server gets twice as long, because a conflict costs two
// more requests.
func (s *leaseStore) releaseLease(ctx context.Context, holding *kubelease.Holding, claim kubelease.Claim, patience time.Duration) error {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	giveUp := time.AfterFunc(patience, func() {
		if !s.client.Election.HasAnsweredWithin(patience) {
			cancel(fmt.Errorf("the API server has not answered for %v: %w", patience, context.DeadlineExceeded))
		}
	})
	defer giveUp.Stop()
	if err := writeLast(ctx, 2*patience, func(ctx context.Context) error { return holding.Release(ctx, claim) }); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// releaseBoth releases a term. Redis comes last: its release wakes the followers, so no wait for the API server may follow it.
func (s *leaseStore) releaseBoth(ctx context.Context, holding *kubelease.Holding, claim kubelease.Claim, isAPIFailing bool,
	releaseRedis func(isLeaseReleased bool) error) (leaseErr, redisErr error) {
	patience := callTimeout(claim.LeaseDuration)
	// A server that answers may store a late renewal, which the release must undo.
	if isAPIFailing && !s.client.Election.HasAnsweredWithin(2*s.cfg.RetryPeriod) {
		patience = s.cfg.RetryPeriod / 10
	}
	if leaseErr = s.releaseLease(ctx, holding, claim, patience); leaseErr != nil {
		s.info("The Kubernetes Lease is left to expire", "reason", leaseErr.Error())
	}
	return leaseErr, releaseRedis(leaseErr == nil)
}
