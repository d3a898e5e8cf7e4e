package main

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
)

// lastRunTTL is how long Redis keeps the last run of a job. The age of the run follows from the remaining TTL, so no clocks of
// different machines are compared.
const lastRunTTL = 30 * 24 * time.Hour

// lastRun is the latest run of a job that ended by itself.
type lastRun struct {
	by  string        // identity of the machine
	ago time.Duration // time since it began
}

// writeLastRun stores a finished run on a majority of the nodes. The caller holds the lease.
func writeLastRun(ctx context.Context, c *conn.Connection, key, by string, ago time.Duration) error {
	_, err := conn.OnMajority(ctx, c, func(ctx context.Context, n conn.Node) (string, error) {
		return n.Client.Set(ctx, key, by, max(lastRunTTL-ago, time.Millisecond)).Result()
	})
	return err
}

// readLastRun returns the latest run that is stored on a majority of the nodes, or nil. The caller holds the lease.
func readLastRun(ctx context.Context, c *conn.Connection, key string) (last *lastRun, err error) {
	runs, err := conn.OnMajority(ctx, c, func(ctx context.Context, n conn.Node) (*lastRun, error) {
		left, err := n.Client.PTTL(ctx, key).Result()
		if err != nil || left < 0 {
			return nil, err
		}
		by, err := n.Client.Get(ctx, key).Result()
		if errors.Is(err, redis.Nil) { // it has just expired
			return nil, nil
		}
		return &lastRun{by, lastRunTTL - left}, err
	})
	for _, run := range runs {
		if run != nil && (last == nil || run.ago < last.ago) {
			last = run
		}
	}
	return last, err
}
