//go:build long || !race

package election

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/redlock"
)

func TestLeadWarnsOfAWrongPasswordOnceAMinuteUnlessItHasALogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := defaultlog.Record(t)
		server, _ := bubble.Redis(t)
		server.RequireAuth("right")
		cfg := configWithoutLogger(t, bubble.NewLink(server).Client(t, func(o *redis.Options) { o.Password = "s3cret" }))
		leadFor(t, time.Second, cfg)
		log.Want(1, "Redis refuses")
		for range 15 {
			leadFor(t, 10*time.Second, cfg)
		}
		log.Want(3, "Redis refuses")
		log.Want(0, "s3cret")

		cfg.Logger = logr.FromSlogHandler(slog.DiscardHandler)
		leadFor(t, 2*time.Minute, cfg)
		log.Want(3, "")
	})
}

func TestProgramThatAsksForAnEpochOnRedlockIsToldOnceOfQuorumFencing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := defaultlog.Record(t)
		var nodes []redlock.Node
		for range 3 {
			_, client := bubble.Redis(t)
			nodes = append(nodes, client())
		}
		cfg := configWithoutLogger(t, nodes...)
		if err := Lead(t.Context(), cfg, func(context.Context) error { return nil }); err != nil {
			t.Fatal(err)
		}
		EpochFrom(t.Context())
		log.Want(0, "")
		for range 2 {
			leadFor(t, 2*time.Minute, cfg)
		}
		log.Want(1, "set Config.QuorumFencing")

		cfg.Logger = logr.FromSlogHandler(slog.Default().Handler())
		leadFor(t, time.Second, cfg)
		log.Want(1, `INFO msg="The program asks for an epoch`)
		cfg.QuorumFencing = true
		leadFor(t, time.Second, cfg)
		log.Want(2, "set Config.QuorumFencing")
	})
}
