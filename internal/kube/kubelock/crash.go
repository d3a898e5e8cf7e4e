package kubelock

import (
	"context"
	"math"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/kubelease"
)

func (l *Lock) hasProofOfDeath() bool { return l.candidate.Instance().ID != "" }

// EndCrashedTerm uses a proof of death while a manager still fills its caches. After a failure the elector's first read tries again.
func (l *Lock) EndCrashedTerm(ctx context.Context) {
	if l.hasProofOfDeath() {
		l.store.endCrashedTerm(ctx)
	}
}

func (s redisStore) endCrashedTerm(ctx context.Context) {
	_ = s.candidate.EndCrashedTerm(ctx, s.leaseDuration(), false)
}

func (s *leaseStore) endCrashedTerm(ctx context.Context) {
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return
	}
	object, err := s.client.Read(ctx, s.leaseDuration())
	hasReleased := err == nil && s.releaseIfCrashed(ctx, object) != object
	leave()
	if hasReleased { // The release in Redis wakes the followers.
		_ = s.candidate.EndCrashedTerm(ctx, s.leaseDuration(), s.cfg.OrLease != nil)
	}
}

// releaseIfCrashed releases the Lease if an earlier instance of this container holds it. It returns the Lease as it is then.
func (s *leaseStore) releaseIfCrashed(ctx context.Context, object *coordinationv1.Lease) *coordinationv1.Lease {
	if object == nil || kubelease.Holder(object) == "" {
		return object
	}
	dead := metadataOf(object)
	dead.Instance, dead.LeaseDurationSeconds = kubelease.Instance(object), int(math.Ceil(s.leaseDuration().Seconds()))
	if !s.candidate.HasProofAgainst(dead) {
		return object
	}
	s.candidate.RecordCrash(dead)
	released, err := s.client.ReleaseFor(ctx, object, s.leaseDuration())
	if err != nil { // The next read tries again.
		s.info("The Kubernetes Lease of the last process could not be released", "reason", err.Error())
		return object
	}
	s.leader, s.crashEndedAt = candidate.Holder{Metadata: metadataOf(object)}, time.Now()
	return released
}
