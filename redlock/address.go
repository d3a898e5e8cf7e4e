package redlock

import (
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// addressMargin returns for how long after a promotion a contender may still send commands to the old server. It returns 0
// without Config.AddressTTL. Every timer of a lock delay runs that much longer: see
// https://github.com/ndyakov/go-redlock/blob/main/docs/design/lock-delay.md.
func (c Config) addressMargin() time.Duration {
	if c.AddressTTL == 0 {
		return 0
	}
	return c.AddressTTL + wire.ConnectionLifetime
}

// checkFollowsAddress returns an error unless the client of a node looks its address up again as often as Config.AddressTTL assumes.
func checkFollowsAddress(field string, n Node) error {
	client, ok := n.(*redis.Client)
	if !ok || transport.IsSentinel(client.Options()) {
		return invalid(field, "not the *redis.Client of one address", "Config.AddressTTL needs one; for Sentinel or a Cluster use Config.ReplicaAcks")
	}
	if o := client.Options(); o.ConnMaxLifetime <= 0 || o.ConnMaxLifetime+o.ConnMaxLifetimeJitter > wire.ConnectionLifetime {
		return invalid(field+".ConnMaxLifetime", o.ConnMaxLifetime,
			fmt.Sprintf("Config.AddressTTL needs one of at most %v, including its jitter", wire.ConnectionLifetime))
	}
	return nil
}
