package doctor

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// roleTries is how many connections are asked for their server's role. With a primary and one
// replica behind an address, all of them reach the same server once in 30,000 runs.
const roleTries = 16

const findingOfMixedRoles = "its address leads to a primary and also to replicas, which refuse leases with READONLY: " +
	"give an address that reaches only the primary, or a redis-sentinel:// address"

// setupOfMixedRoles has only the address, because the other flags depend on it.
var setupOfMixedRoles = Setup{
	Kind:  behindOneName,
	Flags: "--redis=ADDRESS-OF-THE-PRIMARY",
	Advice: "With Sentinel, use redis-sentinel://HOST:26379?master_name=NAME instead. " +
		"Run doctor again with the new address to get the other flags.",
}

// checkRoles finds an address that spreads its connections over a primary and its replicas, as a
// Kubernetes Service can. index is that of the node in c.
func (n *nodeCheck) checkRoles(ctx context.Context, c *conn.Connection, index int) {
	mayReplicate := func(f facts) bool { return f.replicas > 0 || f.isReplica || isRefusal(f.infoErr) }
	if kindOf([]conn.Node{n.Node}) != oneServer || !slices.ContainsFunc(n.servers, mayReplicate) {
		return
	}
	var hasPrimary, hasReplica bool
	for range roleTries {
		role, err := askRole(ctx, c, index)
		if err != nil {
			return // Other checks report a server that fails.
		}
		hasPrimary = hasPrimary || role == "master"
		hasReplica = hasReplica || wire.IsReplicaRole(role)
		if hasPrimary && hasReplica {
			// The other results depend on which server each connection has reached.
			n.report = Report{Servers: n.report.Servers}
			n.rejectAddress(findingOfMixedRoles, setupOfMixedRoles)
			return
		}
	}
}

// askRole returns the role of the server that a new connection reaches. HELLO needs no permission.
func askRole(ctx context.Context, c *conn.Connection, index int) (string, error) {
	again, err := c.OpenAgain()
	if err != nil {
		return "", err
	}
	defer again.Close()
	var hello *redis.MapStringInterfaceCmd
	_, err = again.Nodes[index].Client.Pipelined(ctx, func(pipe redis.Pipeliner) error {
		hello = pipe.Hello(ctx, 3, "", "", "")
		return nil
	})
	role, _ := hello.Val()["role"].(string)
	return role, err
}
