package shards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/shardgroup"
	"github.com/ndyakov/go-redlock/redlock"
)

// Config configures one member of a group. Manager, Name, Shards and Work are required. Other fields use their defaults when zero.
type Config struct {
	// Manager stores the leases. Any number of groups and elections may share it.
	Manager *redlock.Manager

	// Namespace and Name identify the group. Namespace may be empty. Shard N is the election namespace/name/N, which
	// election.Watch can observe.
	Namespace, Name string

	// Shards is the shard count, from 1 to 10000. It must be the same for all members. A member that finds others with a different count
	// waits until they have stopped, so a rolling update can change it.
	//
	// Epochs of different shards cannot be compared, and changing Shards can move an object to another shard. If your storage compares
	// epochs, first make FenceFloor return the highest epoch of all objects.
	//
	// Use a few dozen shards per member to balance the load, because some shards have more keys than others.
	Shards int

	// Identity names this member in logs and in the Assignment. A member that restarts with the same identity, such as a StatefulSet Pod
	// name, is more likely to get the same shards. Default: hostname_uuid.
	Identity string

	// LeaseDuration is the TTL of each shard's lease. Other members take over a dead member's shards once its leases expire. A member is
	// also removed from the group after this long without an announcement. A lower value speeds up failover, but a member then loses its
	// shards in a shorter pause or Redis outage. Default: 15s.
	LeaseDuration time.Duration

	// RenewDeadline is how long after the last successful renewal a member that cannot reach Redis treats a shard as lost. It must be less
	// than LeaseDuration, and Work must return within the difference. Default: 10s, or two thirds of LeaseDuration if that is 10s or less.
	RenewDeadline time.Duration

	// RetryPeriod is how often this member renews each lease and announces itself. A lower value moves shards sooner, but sends Redis more
	// commands. RenewDeadline must be more than 1.2 times as long. Default: 2s, or a fifth of RenewDeadline if that deadline is derived
	// from LeaseDuration or too short for 2s.
	RetryPeriod time.Duration

	// Work processes one shard while this member leads it. Each shard has its own goroutine. The context carries the epoch
	// (election.EpochFrom), and is cancelled when Work must return; see the package documentation.
	Work func(ctx context.Context, shard int) error

	// OnAssigned, if set, is called when this member starts leading a shard, before Work. OnRevoked, if set, is called once for every
	// OnAssigned, when the member stops leading the shard: after Work returns, or immediately if the lease is lost. Both are called
	// concurrently for different shards, and must return quickly, because Work and the next leader wait for them.
	OnAssigned, OnRevoked func(shard int)

	// QuorumFencing enables epochs with a Redlock Manager. A majority of the nodes agrees on each epoch, which may cost a second round
	// trip when a term starts. Epochs increase as long as the nodes persist acknowledged writes (appendfsync always), or the Manager is
	// Volatile. All members should use the same value. Default: off, so epochs on Redlock are 0. With a single Redis, shards always have
	// an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that a shard's next epoch must exceed, such as the highest epoch that your storage has accepted. This
	// prevents Redis from reissuing an old epoch after data loss. It is called before every attempt to acquire a shard's lease, with a
	// context that times out after RenewDeadline. If it fails, other members lead the shard. To allow changing Shards, return the highest
	// epoch of all objects in all shards. With a Redlock Manager it requires QuorumFencing. Optional.
	//
	// Even without FenceFloor, members notice when their group's highest epoch decreases. They then raise the counters and ask the leaders
	// to step down. A newly started member has no earlier epoch to compare with.
	FenceFloor func(ctx context.Context, shard int) (uint64, error)

	// HealthCheck decides whether this member may lead shards. It is called every RetryPeriod, which is also its timeout. After
	// FailureThreshold consecutive failures the member hands over all its shards, and takes none until the check passes. If it fails on
	// all members, no shard has a leader. Optional.
	HealthCheck func(context.Context) error

	// FailureThreshold is the number of consecutive HealthCheck failures that make this member unhealthy. A lower value hands over sooner,
	// but also after transient failures. Default: 3.
	FailureThreshold int

	// StopTimeout is how long Work and OnRevoked may take after Work's context is cancelled. Then Member.Check fails, so that a liveness
	// probe restarts the process. A shard is never released while its Work is running. Default: no limit, and Work that takes longer than
	// LeaseDuration is logged.
	StopTimeout time.Duration

	// Logger logs lost shards, failures, and waits for members with a different shard count at level 0, shard assignments at level 1, and
	// election events at level 2. Every line has the keys "group" and "identity". Default: only the warnings that election.Config.Logger
	// describes, through package slog.
	Logger logr.Logger

	// Registerer, if set, exposes this member's metrics during Run. See
	// https://github.com/ndyakov/go-redlock/blob/main/docs/operating.md#metrics.
	Registerer prometheus.Registerer
}

func (c Config) withDefaults() Config {
	candidate.DefaultDurations(&c.LeaseDuration, &c.RenewDeadline, &c.RetryPeriod)
	c.Identity = cmp.Or(c.Identity, candidate.DefaultIdentity())
	return c
}

// validate checks what the elections do not.
func (c Config) validate() error {
	switch {
	case c.Shards < 1 || c.Shards > shardgroup.MaxShards:
		return fmt.Errorf("shards: Config.Shards is %d: it must be from 1 to %d", c.Shards, shardgroup.MaxShards)
	case c.Work == nil:
		return errors.New("shards: Config.Work is nil: there is nothing to do")
	}
	if _, err := candidate.NewKeys(c.Namespace, c.Name); err != nil {
		return fmt.Errorf("shards: Config.%w", err)
	}
	return nil
}

// election returns the configuration of the election of one shard, without the functions that it calls.
func (c Config) election(shard int) election.Config {
	e := election.Config{
		Manager:          c.Manager,
		Namespace:        c.Namespace,
		Name:             fmt.Sprintf("%s/%d", c.Name, shard),
		Identity:         c.Identity,
		LeaseDuration:    c.LeaseDuration,
		RenewDeadline:    c.RenewDeadline,
		RetryPeriod:      c.RetryPeriod,
		Callbacks:        leaderelection.LeaderCallbacks{},
		FailureThreshold: c.FailureThreshold,
		StopTimeout:      c.StopTimeout,
		ReleaseOnCancel:  true,
		QuorumFencing:    c.QuorumFencing,
		Logger:           candidate.OwnerWarns,
	}
	if details := c.Logger.V(2); details.Enabled() { // An election logs every failure, and there are many elections.
		e.Logger = details
	}
	return e
}
