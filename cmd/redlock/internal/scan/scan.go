// Package scan finds elections in Redis.
package scan

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// All stands for all namespaces. None can have this name.
const All = "/"

// Name identifies an election, a job, or a group of shards.
type Name struct{ Namespace, Name string }

// Keys returns the keys of n.
func (n Name) Keys() candidate.Keys { return candidate.KeysOf(n.Namespace, n.Name) }

// Shard returns the group to which n would belong as a shard, and its number, or n and -1.
func (n Name) Shard() (group Name, number int) {
	i := strings.LastIndex(n.Name, "/")
	if number, err := strconv.ParseUint(n.Name[i+1:], 10, 31); i > 0 && err == nil {
		return Name{n.Namespace, n.Name[:i]}, int(number)
	}
	return n, -1
}

// Compare orders names, with shards by their numbers.
func Compare(a, b Name) int {
	groupA, i := a.Shard()
	groupB, j := b.Shard()
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(groupA.Name, groupB.Name), cmp.Compare(i, j), cmp.Compare(a.Name, b.Name))
}

// Kind says which keys a Name has.
type Kind uint8

const (
	Election Kind = 1 << iota // The name has a leader, or has had one with an epoch.
	Job
	Group
	Control // A new job that waits for a lock delay has only this key.
)

var kinds = map[string]Kind{"lease": Election, "epoch": Election, "last-run": Job, "members": Group, "control": Control}

// Find scans all keys of the server, or of all primaries of a Cluster. It calls found for those of the namespace, one at a time.
func Find(ctx context.Context, client redis.UniversalClient, namespace string, found func(Name, Kind)) error {
	pattern := "{" + escape(namespace) + "/*}:*"
	if namespace == All {
		pattern = "{*/*}:*"
	}
	var mu sync.Mutex
	return forEachServer(ctx, client, func(ctx context.Context, server redis.Cmdable) error {
		keys := server.Scan(ctx, 0, pattern, 1000).Iterator()
		for keys.Next(ctx) {
			if m := key.FindStringSubmatch(keys.Val()); m != nil && kinds[m[3]] != 0 {
				mu.Lock()
				found(Name{m[1], m[2]}, kinds[m[3]])
				mu.Unlock()
			}
		}
		return keys.Err()
	})
}

var key = regexp.MustCompile(`^\{([^{}/]*)/([^{}]+)\}:(.*)$`)

func forEachServer(ctx context.Context, client redis.UniversalClient, f func(context.Context, redis.Cmdable) error) error {
	if cluster, ok := client.(*redis.ClusterClient); ok {
		return cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error { return f(ctx, c) })
	}
	return f(ctx, client)
}

// escape escapes the special characters of a Redis pattern.
func escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`).Replace(s)
}

// Elsewhere returns the hint for an empty namespace. found has the names of all namespaces. If found is empty, the hint is "".
func Elsewhere(found map[Name]Kind) string {
	namespaces := make(map[string]bool)
	for n := range found {
		namespaces[strconv.Quote(n.Namespace)] = true
	}
	if len(namespaces) == 0 {
		return ""
	}
	some := slices.Sorted(maps.Keys(namespaces))[:min(len(namespaces), 10)]
	return "This namespace has no elections. There are some in " + strings.Join(some, ", ") + ": use -n, or -A for all."
}
