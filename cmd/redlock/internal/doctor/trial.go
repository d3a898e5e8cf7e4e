package doctor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// tryLease tries a lease on each node, because a majority would hide one that refuses, and then through the Manager. keys may be nil.
func (r *Report) tryLease(ctx context.Context, c *conn.Connection, keys *candidate.Keys) {
	key := "redlock:doctor:" + rand.Text()
	if keys != nil {
		key = strings.TrimSuffix(keys.Lease, "lease") + "doctor:" + rand.Text()
	}
	errs := make([]error, len(c.Nodes))
	var group sync.WaitGroup
	for i, n := range c.Nodes {
		group.Go(func() { errs[i] = n.Client.Eval(ctx, wire.Probe.Text, []string{key}).Err() })
	}
	group.Wait()
	for i, n := range c.Nodes {
		err := errs[i]
		if redis.HasErrorPrefix(err, "NOPERM") {
			if keys == nil {
				r.noteUnchecked(n.Name + ": not checked: whether it grants a lease (give the NAME of an election whose keys the Redis user has)")
				continue
			}
			err = n.Client.Eval(ctx, wire.Probe.Text, []string{keys.Lease}).Err()
		}
		if errors.As(err, new(redis.Error)) { // the verdict names the silent ones
			r.Findings = append(r.Findings, fmt.Sprintf("%s: it refuses a lease (%v): %s", n.Name, err, remedy(err)))
		}
	}
	if errors.Join(errs...) != nil {
		return
	}
	lock := c.Manager.NewLock(key) // a plain SET: Redis 6 exempts scripts from min-replicas-to-write
	if err := lock.TryLock(ctx); err != nil {
		r.Findings = append(r.Findings, "a trial lease failed: "+flagNames.Replace(err.Error()))
		return
	}
	_ = lock.Unlock(ctx) // it fails for a node that is merely slower than the majority, and does not wait for that one
	for _, n := range c.Nodes {
		_ = n.Client.Del(ctx, key).Err() // the key also expires
	}
}

// remedy says what to do about a refusal. Redis 6 has the code in the middle of a script's error.
func remedy(err error) string {
	switch text := err.Error(); {
	case strings.Contains(text, "OOM "):
		return "free memory, or raise maxmemory"
	case strings.Contains(text, "NOREPLICAS "):
		return "start its replicas, or lower min-replicas-to-write"
	case strings.Contains(text, "MISCONF "):
		return "see in its log why it cannot write to disk"
	default:
		return "it must be a primary, and the Redis user needs the key and +eval +get +set +pttl +pexpire +del"
	}
}
