package redlockprom_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/alicebob/miniredis/v2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
	"github.com/ndyakov/go-redlock/redlock/redlockprom"
)

// Export a Manager's lease metrics, labelled by the key prefix before the first colon.
func ExampleNew() {
	server := miniredis.NewMiniRedis() // stands in for your Redis
	if err := server.Start(); err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	rdb := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer rdb.Close()

	metrics := redlockprom.New(redlockprom.Config{
		Name: func(key string) string { kind, _, _ := strings.Cut(key, ":"); return kind },
	})
	registry := prometheus.NewRegistry() // or prometheus.DefaultRegisterer
	registry.MustRegister(metrics)

	manager, err := redlock.NewSingle(rdb, redlock.Config{Observer: metrics})
	if err != nil {
		log.Fatal(err)
	}
	err = manager.Do(context.Background(), "orders:42", func(context.Context) error { return nil })
	if err != nil {
		log.Fatal(err)
	}
	if err := manager.Close(); err != nil { // flushes pending events to the Observer
		log.Fatal(err)
	}

	families, err := registry.Gather()
	if err != nil {
		log.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "redlock_lease_held_duration_seconds" {
			m := f.GetMetric()[0]
			fmt.Println(m.GetLabel()[0].GetValue(), m.GetHistogram().GetSampleCount())
		}
	}
	// Output: orders 1
}
