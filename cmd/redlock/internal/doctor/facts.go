package doctor

import (
	"context"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/wire"
)

// facts are what the choice of settings needs to know of one primary.
type facts struct {
	replicas  int
	isReplica bool
	keepsData bool // The server keeps its data through a crash, and when it is full. If that is unknown, keepsData is false.
	lacksID   bool // INFO does not identify the server. For a server that does not answer, lacksID is false.
	inCluster bool
	evicts    bool

	infoErr, configErr, waitErr error
}

func askFacts(ctx context.Context, client *redis.Client) facts {
	text, infoErr := client.Info(ctx).Result()
	config, configErr := client.ConfigGet(ctx, "appendfsync").Result()
	info := wire.ParseInfo(text)
	syncs := info["aof_enabled"] == "1" && config["appendfsync"] == "always"
	evictsCounters := info["maxmemory"] != "0" && strings.HasPrefix(info["maxmemory_policy"], "allkeys-")
	return facts{
		replicas:  info.Replicas(),
		isReplica: info.IsReplica(),
		keepsData: syncs && !evictsCounters,
		lacksID:   !info.Server().HasID() && (infoErr == nil || lacksRight(infoErr) || lacksCommand(infoErr)),
		inCluster: info.IsCluster(),
		evicts:    infoErr == nil && info["maxmemory"] != "0" && strings.Contains(info["maxmemory_policy"], "-"), // Only noeviction has no dash.
		infoErr:   infoErr,
		configErr: configErr,
		waitErr:   client.Do(ctx, "WAIT", 1, 1).Err(), // WAIT blocks for 1ms at most.
	}
}

// isCluster reports whether the client of one server has reached a Cluster, which needs another client. A proxy may answer
// CLUSTER SLOTS and serve any client all the same: then its INFO says so.
func isCluster(ctx context.Context, client redis.UniversalClient) bool {
	if _, ok := client.(*redis.Client); !ok || wire.ParseInfo(client.Info(ctx).Val())["cluster_enabled"] == "0" {
		return false
	}
	return len(client.ClusterSlots(ctx).Val()) > 0
}
