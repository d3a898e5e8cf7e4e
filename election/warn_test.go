package election

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

func configWithoutLogger(t *testing.T, nodes ...redlock.Node) Config {
	t.Helper()
	m, err := redlock.NewWithConfig(redlock.Config{}, nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return Config{Manager: m, Namespace: "ns", Name: "name"}
}

// leadFor calls Lead for this long, with work that asks for its epoch.
func leadFor(t *testing.T, d time.Duration, cfg Config) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	_ = Lead(ctx, cfg, func(ctx context.Context) error {
		EpochFrom(ctx)
		<-ctx.Done()
		return nil
	})
}

// idleWork is a Starter that only waits for the end of its term.
type idleWork struct{}

func (idleWork) Start(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func TestElectorAndRunnablesWarnOfAWrongPassword(t *testing.T) {
	for name, run := range map[string]func(context.Context, Config) error{
		"New": func(ctx context.Context, cfg Config) error {
			cfg.Callbacks.OnStartedLeading, cfg.Callbacks.OnStoppedLeading = func(context.Context) {}, func() {}
			return must.Get(New(cfg)).Run(ctx)
		},
		"Runnable": func(ctx context.Context, cfg Config) error { return must.Get(Runnable(cfg, idleWork{})).Start(ctx) },
		"Restartable": func(ctx context.Context, cfg Config) error {
			return must.Get(Restartable(cfg, func() (idleWork, error) { return idleWork{}, nil })).Start(ctx)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := defaultlog.Record(t)
				server, _ := bubble.Redis(t)
				server.RequireAuth("right")
				cfg := configWithoutLogger(t, bubble.NewLink(server).Client(t, func(o *redis.Options) { o.Password = "s3cret" }))
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				must.Succeed(t, run(ctx, cfg))
				log.Want(1, "Redis refuses")
				log.Want(1, "")
				log.Want(0, "s3cret")
			})
		})
	}
}

func TestLeadIsSilentUntilRedisHasBeenAwayForALeaseDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := defaultlog.Record(t)
		server, client := bubble.Redis(t)
		go leadFor(t, time.Hour, configWithoutLogger(t, client()))
		time.Sleep(time.Second)
		link := bubble.NewLink(server)
		go leadFor(t, time.Hour, configWithoutLogger(t, link.Client(t)))
		for range 3 {
			link.Cut()
			time.Sleep(12 * time.Second)
			link.Mend()
			time.Sleep(20 * time.Second)
		}
		log.Want(0, "")
		link.Cut()
		time.Sleep(35 * time.Second)
		log.Want(1, "Redis is unavailable")
	})
}

func TestLeadWarnsOfAnEpochThatWentBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := defaultlog.Record(t)
		server, client := bubble.Redis(t)
		client().Set(t.Context(), "{ns/name}:epoch", 6, 0)
		go leadFor(t, 3*time.Second, configWithoutLogger(t, client()))
		time.Sleep(time.Second)
		link := bubble.NewLink(server)
		go leadFor(t, time.Hour, configWithoutLogger(t, link.Client(t)))
		time.Sleep(time.Second)
		link.Cut()
		time.Sleep(2 * time.Second)
		server.FlushAll()
		go leadFor(t, time.Hour, configWithoutLogger(t, client()))
		time.Sleep(time.Second)
		link.Mend()
		time.Sleep(20 * time.Second)
		log.Want(1, "epoch=1 before=7")
	})
}

// Only a real server answers a long command without a login with another error than NOAUTH.
func TestLeadWarnsOfAMissingPassword(t *testing.T) {
	log, server := defaultlog.Record(t), redistest.Start(t)
	must.Succeed(t, server.Client().ConfigSet(t.Context(), "requirepass", "right").Err())
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer client.Close()
	cfg := configWithoutLogger(t, client)
	wait.For(t, "Lead blames the password", func() bool {
		leadFor(t, time.Second/2, cfg)
		return log.Has("Redis refuses")
	})
}

func TestLeadWarnsOfARedisWithoutPersistence(t *testing.T) {
	log, server := defaultlog.Record(t), redistest.Start(t)
	must.Succeed(t, server.Client().ConfigSet(t.Context(), "appendonly", "no").Err())
	cfg := configWithoutLogger(t, server.Client())
	must.Succeed(t, Lead(t.Context(), cfg, func(context.Context) error {
		wait.Until(wait.Timeout, func() bool { return log.Has("appendonly no") })
		return nil
	}))
	log.Want(1, `WARN msg="redlock: Redis has appendonly no, so a restart can give two leaders and repeat epochs`)
}
