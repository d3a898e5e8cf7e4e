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

	// Identity is the name of this member. A member that restarts with the same identity is more likely to get the same
	// shards. Default: hostname_uuid.
	Identity string

	// LeaseDuration, RenewDeadline and RetryPeriod are those of the elections, with the same defaults, 15s, 10s and 2s, and the
	// same rules; see election.Config. A member announces itself every RetryPeriod. It is removed from the group after a
	// LeaseDuration without an announcement.
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration

	// Work does the work of one shard while this member leads it. Each shard has its own goroutine. The context has the epoch
	// (election.EpochFrom), and is cancelled when Work must return; see the package comment.
	Work func(ctx context.Context, shard int) error

	// OnAssigned, if set, is called when this member begins to lead a shard, before Work. OnRevoked, if set, is called when it
	// no longer leads the shard, once for every OnAssigned: after Work has returned, or at once if the lease is lost. Both
	// are called for many shards at a time, and must return quickly, because Work and the next leader wait for them.
	OnAssigned, OnRevoked func(shard int)

	// QuorumFencing gives shards on a Redlock Manager an epoch. See election.Config.
	QuorumFencing bool

	// FenceFloor returns a number that the next epoch of a shard must exceed. See election.Config. To allow changes of Shards,
	// return the highest epoch of all objects, whatever the shard: see Shards.
	FenceFloor func(ctx context.Context, shard int) (uint64, error)

	// HealthCheck, FailureThreshold and StopTimeout are those of election.Config, for the whole member: one that is unhealthy hands
	// over all its shards, and takes none until the check passes.
	HealthCheck      func(context.Context) error
	FailureThreshold int
	StopTimeout      time.Duration

	// Logger gets losses, failures, and waits for members with another number of shards at level 0, every assigned shard at
	// level 1, and events of the elections at level 2. Every line has the keys "group" and "identity". Default: no logs.
	Logger logr.Logger

	// Registerer, if set, gets the metrics of this member while Run runs. See the package comment for their names.
	Registerer prometheus.Registerer
}

// maxShards bounds the size of an entry, so that it fits into an announcement.
const maxShards = 10_000

func (c Config) withDefaults() Config {
	candidate.DefaultDurations(&c.LeaseDuration, &c.RenewDeadline, &c.RetryPeriod)
	c.Identity = cmp.Or(c.Identity, candidate.DefaultIdentity())
	return c
}

// validate checks what the elections do not.
func (c Config) validate() error {
	switch {
	case c.Shards < 1 || c.Shards > maxShards:
		return fmt.Errorf("shards: Config.Shards is %d: it must be from 1 to %d", c.Shards, maxShards)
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
	}
	if details := c.Logger.V(2); details.Enabled() { // an election logs every failure, and there are many
		e.Logger = details
	}
	return e
}
