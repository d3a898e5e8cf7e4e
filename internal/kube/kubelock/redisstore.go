package kubelock

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// redisStore elects in Redis alone.
type redisStore struct{ *Lock }

const (
	// maxUnread is the longest time for which a waiting follower reads only the TTL and not the record: a lease that was
	// deleted and acquired by somebody else can have the same TTL.
	maxUnread = 5 * time.Minute

	// pollsPerTTL is how often a follower reads the lease per TTL where releases cannot be received: about as often as
	// client-go with its defaults.
	pollsPerTTL = 8

	// maxHolderRead is how long a holder waits for a read. Its elector sends no renewal meanwhile.
	maxHolderRead = 500 * time.Millisecond
)

// observe reads the lease. A holder waits for the answer no longer than its lease is valid: the end of a term must not wait for
// the network.
func (s redisStore) observe(ctx context.Context) (*observation, error) {
	t := s.currentTerm()
	if t.held() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, t.Lease.ValidUntil())
		defer cancel()
	}
	before := time.Now()
	h, err := s.readDuring(ctx, t)
	if err != nil {
		return nil, s.wrap("reading", err)
	}
	if !h.Held() {
		return s.observeVacancy(ctx, t)
	}
	o := s.newObservation(h, t)
	o.readAt = before
	o.setExpiry(before, h.TTL)
	s.recordHolder(o)
	return o, nil
}

// readDuring is readHolder during the term t, which may be nil. A holder answers for Redis if a
// renewal has just failed, or if Redis stalls: client-go renews and releases only after a read.
func (s redisStore) readDuring(ctx context.Context, t *term) (candidate.Holder, error) {
	if !t.held() {
		return s.readHolder(ctx)
	}
	if !s.isAtRisk(t) {
		bounded, cancel := context.WithTimeout(ctx, maxHolderRead)
		defer cancel()
		if h, err := s.readHolder(bounded); !candidate.IsTimeout(err) || ctx.Err() != nil || !t.held() {
			return h, err
		}
	}
	h := t.Holder()
	h.TTL = time.Until(t.Lease.ValidUntil())
	return h, nil
}

// readHolder reads the lease. A lock delay needs a TTL, and client-go tells its own only when it tries to acquire. Until then the
// TTL of the holder counts.
func (s redisStore) readHolder(ctx context.Context) (candidate.Holder, error) {
	s.mu.Lock()
	ttl := max(s.cfg.LeaseDuration, s.electorTTL, s.holderTTL)
	s.mu.Unlock()
	if ttl == 0 {
		h, err := candidate.Read(ctx, s.cfg.Manager, s.candidate.Keys)
		if ttl = h.LeaseDuration(); s.cfg.checkTTL(ttl) != nil {
			return h, err
		}
	}
	if s.currentTerm() == nil && s.canBeginTerm() == nil {
		return s.candidate.Contend(ctx, ttl)
	}
	return s.candidate.Read(ctx, ttl)
}

// setExpiry sets the expiry, given the remaining TTL that was requested at before and received now.
func (o *observation) setExpiry(before time.Time, ttl time.Duration) {
	o.minExpiry, o.expiry = before.Add(ttl), time.Now().Add(ttl)
}

// recordHolder remembers what o shows of the election, and completes o for client-go.
func (s redisStore) recordHolder(o *observation) {
	s.candidate.RecordLeader(o.holder)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cfg.checkTTL(o.ttl) == nil {
		s.holderTTL = o.ttl
	}
	o.reportedExpiry = o.expiry
	if o.sameWrite(s.reported) {
		o.reportedExpiry = s.reported.reportedExpiry
	}
	o.record.RenewTime = metav1.NewTime(o.reportedExpiry.Add(-o.ttl))
	o.encode()
}

// observeVacancy returns the observation of a free lease. An unhealthy candidate gets an error instead, because
// it would first take the other lock of a MultiLock, and keep it from those that work.
func (s redisStore) observeVacancy(ctx context.Context, t *term) (*observation, error) {
	if t == nil {
		if err := s.awaitHealth(ctx); err != nil {
			return nil, s.wrap("reading", err)
		}
	}
	transitions, err := s.candidate.ReadTransitions(ctx)
	if err != nil {
		return nil, s.wrap("reading", err)
	}
	if transitions < 0 {
		return nil, apierrors.NewNotFound(resource, s.cfg.Name)
	}
	return vacancy(transitions), nil
}

// awaitChange costs Redis one command per TTL while the holder renews its lease. It reads at least once per LeaseDuration,
// because somebody may delete a key with a long TTL without a release.
func (s redisStore) awaitChange(ctx context.Context, w *redlock.Watch, o *observation) error {
	w.Metadata = true // A change of the leader's rank must wake this follower.
	w.Poll = max(o.ttl/pollsPerTTL, w.Poll)
	rankCheck := s.candidate.RankCheckPeriod(o.holder)
	for unchanged := true; unchanged; unchanged = time.Since(o.readAt) < rankCheck && s.refreshExpiry(ctx, o) {
		if err := w.Wait(ctx, min(time.Until(o.expiry), s.leaseDuration(), rankCheck)); err != nil {
			return err
		}
	}
	return nil
}

// refreshExpiry reads the remaining TTL after the expiry of o. It reports true, and sets the new expiry, if the TTL shows that the
// lease was renewed before it could expire: only its holder can have done that.
func (s redisStore) refreshExpiry(ctx context.Context, o *observation) bool {
	if time.Now().Before(o.expiry) || time.Since(o.readAt) > maxUnread {
		return false // The caller has to read the whole record.
	}
	before := time.Now()
	left, err := s.cfg.Manager.TTL(ctx, s.candidate.Keys.Lease)
	if err != nil || left <= 0 || left >= o.ttl-time.Since(o.minExpiry)-ttlPrecision {
		return false
	}
	o.setExpiry(before, left)
	return true
}

func (s redisStore) acquire(ctx context.Context, attempt candidate.Attempt) (*term, error) {
	bounded, cancel := context.WithTimeout(ctx, 2*callTimeout(attempt.LeaseDuration)) // FenceFloor and Redis each get one timeout.
	defer cancel()
	won, err := s.candidate.Acquire(bounded, attempt)
	if s.cfg.FastHandover && redlock.DelayOf(err) > 0 {
		s.info("Waiting until the last leader must have stopped", "reason", err.Error())
		attempt.AwaitDelay = true
		won, err = s.candidate.Acquire(ctx, attempt)
	}
	shorten := func(ctx context.Context, ttl time.Duration) error { return won.Lease.Extend(ctx, ttl) }
	return &term{Term: won, shorten: shorten}, err
}

func (s redisStore) probe(ctx context.Context) error { return s.probeRedis(ctx) }
