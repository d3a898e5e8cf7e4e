package redlockctrl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/ndyakov/go-redlock/resourcelock"
)

// bothLocks leads only with the Lease and Redis. client-go's MultiLock would stop renewing the Lease while a new Redis delays the
// first term, and then lead without it.
type bothLocks struct {
	rl.Interface // the Lease
	redis        *resourcelock.Lock
	ready        *readiness
}

func newBothLocks(cluster *rest.Config, o manager.Options, redis *resourcelock.Lock, ready *readiness) (rl.Interface, error) {
	if *o.LeaseDuration%time.Second != 0 {
		return nil, fmt.Errorf("Options.LeaseDuration is %v: a Kubernetes Lease needs whole seconds", *o.LeaseDuration)
	}
	lease, err := rl.NewFromKubeconfig(rl.LeasesResourceLock, o.LeaderElectionNamespace, o.LeaderElectionID,
		rl.ResourceLockConfig{Identity: redis.Identity()}, cmp.Or(o.LeaderElectionConfig, cluster), *o.RenewDeadline)
	return bothLocks{lease, redis, ready}, err
}

// Get returns the record of another holder of either lock, and otherwise that of the Lease.
func (b bothLocks) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	inRedis, rawInRedis, err := b.redis.Get(ctx)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, nil, err
	}
	lease, raw, err := b.Interface.Get(ctx)
	if (err == nil || apierrors.IsNotFound(err)) && !b.isOther(lease) && b.isOther(inRedis) {
		return inRedis, rawInRedis, nil
	}
	return lease, raw, err
}

func (b bothLocks) isOther(r *rl.LeaderElectionRecord) bool {
	return r != nil && r.HolderIdentity != "" && r.HolderIdentity != b.Identity()
}

func (b bothLocks) Create(ctx context.Context, r rl.LeaderElectionRecord) error {
	return b.hold(ctx, r, b.Interface.Create)
}

func (b bothLocks) Update(ctx context.Context, r rl.LeaderElectionRecord) error {
	if r.HolderIdentity != "" {
		return b.hold(ctx, r, b.Interface.Update)
	}
	err := b.redis.Update(ctx, r) // first, because it ends the work
	if lease, _, failed := b.Interface.Get(ctx); failed != nil || b.isOther(lease) {
		return errors.Join(err, failed)
	}
	return errors.Join(err, b.Interface.Update(ctx, r))
}

func (b bothLocks) hold(ctx context.Context, r rl.LeaderElectionRecord, writeLease func(context.Context, rl.LeaderElectionRecord) error) error {
	if err := b.ready.check(nil); err != nil { // it would keep the Lease from the replicas that work
		return err
	}
	if err := writeLease(ctx, r); err != nil {
		return err
	}
	return b.redis.Update(ctx, r)
}

func (b bothLocks) RecordEvent(s string) { b.redis.RecordEvent(s) }
