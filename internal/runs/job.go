package runs

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/internal/names"
	"github.com/ndyakov/go-redlock/redlock"
)

// Settings are those of all jobs of a process.
type Settings struct {
	Manager             *redlock.Manager
	Namespace, Identity string
	Expiry              time.Duration
	FenceFloor          func(ctx context.Context, job string) (uint64, error) // may be nil
}

// Job is the lease and the record of one job.
type Job struct {
	names.Keys
	settings Settings
	name     string
	options  []redlock.LockOption
}

// NewJob returns a Job. It does no I/O.
func (s Settings) NewJob(name string, log logr.Logger) *Job {
	keys := names.KeysOf(s.Namespace, name)
	identity, _ := json.Marshal(s.Identity)
	return &Job{keys, s, name, []redlock.LockOption{
		redlock.WithExpiry(s.Expiry), redlock.WithAutoRenew(s.Expiry / 3), redlock.WithAttempts(1),
		redlock.WithQuorumFencing(keys.Fence), redlock.WithLockDelay(s.Manager.NewWitness(keys.Lease, keys.Fence, log)),
		redlock.WithMetadata(fmt.Sprintf(`{"holderIdentity":%s,"leaseDurationSeconds":%.0f}`, identity, math.Ceil(s.Expiry.Seconds()))),
	}}
}

// NewLock returns the Lock for a run whose fencing token exceeds last, even if Redis has lost the counter.
func (j *Job) NewLock(last uint64) *redlock.Lock {
	floor := redlock.WithFenceFloor(func(ctx context.Context) (floor uint64, err error) {
		if j.settings.FenceFloor != nil {
			floor, err = j.settings.FenceFloor(ctx, j.name)
		}
		return max(floor, last), err
	})
	return j.settings.Manager.NewLock(j.Lease, append(slices.Clip(j.options), floor)...)
}

// Read returns the record.
func (j *Job) Read(ctx context.Context) (Record, error) {
	return Read(ctx, j.settings.Manager, j.LastRun)
}
