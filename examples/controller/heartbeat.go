package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/ndyakov/go-redlock/election"
)

// heartbeat stands for periodic work outside of Kubernetes. The manager runs it only on the leader.
type heartbeat struct{ period time.Duration }

// Start works until the term ends. Real work would send the epoch with each write, so that its database can refuse a former leader.
func (h heartbeat) Start(ctx context.Context) error {
	epoch, _ := election.EpochFrom(ctx) // The epoch is 0 if Redis has no address.
	slog.Info("Started working", "epoch", epoch)
	ticks := time.Tick(h.period)
	for {
		select {
		case <-ticks:
			slog.Info("Still working", "epoch", epoch)
		case <-ctx.Done():
			slog.Info("Stopped working", "epoch", epoch)
			return nil
		}
	}
}
