package controllerdemo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/redlock"
)

// servers are the Redis servers that keep the lease, and the manager that uses them.
type servers struct{ *connect.Connection }

// ping returns an error that names each server which does not answer.
func (s servers) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var errs []error
	for _, c := range s.Nodes {
		if err := c.Client.Ping(ctx).Err(); err != nil {
			errs = append(errs, fmt.Errorf("no Redis answers at %s: %w", c.Name, err))
		}
	}
	return errors.Join(errs...)
}

// remove deletes keys on every server.
func (s servers) remove(ctx context.Context, keys ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var errs []error
	for _, c := range s.Nodes {
		errs = append(errs, c.Client.Del(ctx, keys...).Err())
	}
	return errors.Join(errs...)
}

// store returns the fenced store, or nil with Redlock, because the store needs a single Redis.
func (s servers) store(o options) *store {
	if s.Mode() == redlock.ModeRedlock {
		return nil
	}
	return &store{s.Nodes[0].Client, o.key("store")}
}

// key returns a key of this election. The braces keep all its keys in one slot of a Redis Cluster. Package resourcelock uses the
// same keys for lease and epoch.
func (o options) key(what string) string { return "{" + namespace + "/" + o.name + "}:" + what }

// startEmbedded starts a Redis in this process, which needs no credentials.
func startEmbedded() (*miniredis.Miniredis, error) {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, "REDIS_") && !strings.HasPrefix(name, "REDLOCK_") { // those are for another Redis
			continue
		}
		if err := os.Unsetenv(name); err != nil {
			return nil, err
		}
	}
	return memredis.Listen()
}
