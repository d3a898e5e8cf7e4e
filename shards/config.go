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

// Config describes one member of a group. Manager, Name, Shards and Work are required. The zero value of every other field selects
// its default.
type Config struct {
	// Manager keeps the leases. Any number of groups and elections may share one.
	Manager *redlock.Manager

	// Namespace and Name identify the group. Namespace may be empty. Shard N is the election namespace/name/N, which
	// election.Watch can observe.
	Namespace, Name string

	// Shards is the number of shards, from 1 to 10000. It must be the same for all members. A member that finds others with
	// another number waits until they have ended, so a rolling update may change it.
	//
	// Epochs of different shards cannot be compared. If the storage compares epochs, set FenceFloor to the highest epoch of all
	// objects before you change Shards, because an object may then belong to another shard.
	//
	// Use a few dozen per member to keep the load even, because some shards have more keys than others.
	Shards int

	// Identity is the name of this member in logs and in the Assignment. It also helps to decide which shards the member gets: one that
	// restarts with the same identity, such as the name of a StatefulSet's Pod, is more likely to get the same shards. Default:
	// hostname_uuid.
	Identity string

	// LeaseDuration is the TTL of each shard's lease: the time after which others lead the shards of a member that has died. A member
	// is also removed from the group after this time without an announcement. With a shorter one the takeover is quicker, but a
	// shorter pause or outage of Redis costs a member its shards. Default: 15s.
	LeaseDuration time.Duration

	// RenewDeadline is the time after the last successful renewal at which a member that cannot reach Redis gives up a shard as lost.
	// It must be less than LeaseDuration, and Work has the difference to return. Default: 10s, or two thirds of a LeaseDuration of 10s
	// or less.
	RenewDeadline time.Duration

	// RetryPeriod is the time between two renewals of a lease, and between two announcements of this member. With a shorter one shards
	// move sooner, and Redis gets more commands. RenewDeadline must be more than 1.2 times as long. Default: 2s, or a fifth of a
	// RenewDeadline that is derived or too short for that.
	RetryPeriod time.Duration

	// Work does the work of one shard while this member leads it. Each shard has its own goroutine. The context has the epoch
	// (election.EpochFrom), and is cancelled when Work must return; see the package comment.
	Work func(ctx context.Context, shard int) error

	// OnAssigned, if set, is called when this member begins to lead a shard, before Work. OnRevoked, if set, is called when it
	// no longer leads the shard, once for every OnAssigned: after Work has returned, or at once if the lease is lost. Both
	// are called for many shards at a time, and must return quickly, because Work and the next leader wait for them.
	OnAssigned, OnRevoked func(shard int)

	// QuorumFencing gives shards an epoch with a Redlock Manager, where a majority of the nodes then agrees on each epoch. That may
	// cost a second round of commands when a term begins. Epochs grow as long as the nodes keep what they have acknowledged
	// (appendfsync always), or the Manager is Volatile. All members should have the same value. Default: off, and epochs on Redlock
	// are then 0. With a single Redis, shards always have an epoch.
	QuorumFencing bool

	// FenceFloor returns a number that the next epoch of a shard must exceed, such as the highest epoch that the storage has accepted:
	// then a Redis that has lost its data cannot issue an old epoch again. It is called before every attempt to acquire the lease of a
	// shard, with a context that ends after RenewDeadline. After an error, other members lead the shard. To allow changes of Shards,
	// return the highest epoch of all objects, whatever the shard. With a Redlock Manager it needs QuorumFencing. Optional.
	//
	// Even without it, members notice when the highest epoch of their group has fallen. They then raise the counters, and ask the
	// leaders to step down. But a member that has just started has seen no epoch.
	FenceFloor func(ctx context.Context, shard int) (uint64, error)

	// HealthCheck decides whether this member may lead shards. It is called every RetryPeriod, and has that long. After FailureThreshold
	// failures in a row the member hands over all its shards, and takes none until the check passes. So if it fails for all members, no
	// shard has a leader. Optional.
	HealthCheck func(context.Context) error

	// FailureThreshold is how many calls of HealthCheck must fail in a row before the check counts as failed. A lower number hands
	// over sooner, but also after a short hiccup. Default: 3.
	FailureThreshold int

	// StopTimeout is how long Work and OnRevoked may take after Work's context has ended. Then Member.Check fails, so that a liveness
	// probe ends the process. A shard is never released under running Work. Default: no limit, and Work that takes more than a
	// LeaseDuration is logged.
	StopTimeout time.Duration

	// Logger gets losses, failures, and waits for members with another number of shards at level 0, every assigned shard at
	// level 1, and events of the elections at level 2. Every line has the keys "group" and "identity". Default: only the warnings
	// that election.Config.Logger describes, through package slog.
	Logger logr.Logger

	// Registerer, if set, gets the metrics of this member while Run runs. See the package comment for their names.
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
