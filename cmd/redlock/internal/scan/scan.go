// Package scan finds elections in Redis.
package scan

import (
	"context"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

// Elections calls found with the name of every election of the namespace that has a leader, or has had one with an epoch. It may
// call found several times for one name. It scans all keys of the server, or of all primaries of a Cluster, until found returns
// false.
func Elections(ctx context.Context, client redis.UniversalClient, namespace string, found func(name string) bool) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex
	enough := false
	err := forEachServer(ctx, client, func(ctx context.Context, server redis.Cmdable) error {
		keys := server.Scan(ctx, 0, "{"+escape(namespace)+"/*}:*", 1000).Iterator()
		for keys.Next(ctx) {
			name, ok := nameIn(keys.Val(), namespace)
			if !ok {
				continue
			}
			mu.Lock()
			if !enough && !found(name) {
				enough = true
				stop()
			}
			mu.Unlock()
		}
		return keys.Err()
	})
	if enough {
		return nil
	}
	return err
}

func forEachServer(ctx context.Context, client redis.UniversalClient, f func(context.Context, redis.Cmdable) error) error {
	if cluster, ok := client.(*redis.ClusterClient); ok {
		return cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error { return f(ctx, c) })
	}
	return f(ctx, client)
}

// nameIn returns the name of the election that a key belongs to.
func nameIn(key, namespace string) (name string, ok bool) {
	rest, ok := strings.CutPrefix(key, "{"+namespace+"/")
	if !ok {
		return "", false
	}
	name, kind, ok := strings.Cut(rest, "}:")
	return name, ok && name != "" && (kind == "lease" || kind == "epoch" || kind == "last-run")
}

// escape escapes the special characters of a Redis pattern.
func escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`).Replace(s)
}
