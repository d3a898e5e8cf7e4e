// Command cron shows singleton cron jobs under Redis leases: gocron schedulers of which one is elected, schedulers that take a
// lease for every run, and a plain ticker. What the jobs write is fenced by a condition in a database, which refuses a
// writer that has been paused while another took over.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/memredis"
)

const usage = `Singleton cron jobs under Redis leases.

  go -C examples/cron run .
      Shows on an embedded Redis and a temporary SQLite database how jobs run on one scheduler at a time, how another
      takes over, and how the database refuses a stale writer. Exits with 0 if all of that happened, within a minute.

  go -C examples/cron run . --redis localhost:6379
      The same on a Redis of yours, under keys of its own, which are removed. REDIS_USERNAME and REDIS_PASSWORD are the
      credentials, if any are needed.

Flags:
`

func main() {
	exitAsReplica()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	switch err := run(ctx, os.Args[1:]); {
	case errors.Is(err, flag.ErrHelp):
	case err != nil:
		fmt.Fprintln(os.Stderr, "cron:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) (err error) {
	f := flag.NewFlagSet("cron", flag.ContinueOnError)
	addr := f.String("redis", "", "`address` of Redis (default: an embedded one)")
	f.Usage = func() { fmt.Fprint(f.Output(), usage); f.PrintDefaults() }
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: there are flags only", f.Arg(0))
	}
	if strings.Contains(*addr, ",") {
		return errors.New("--redis has a comma: give one address")
	}

	options := connect.Config{Addresses: []string{*addr}, User: os.Getenv("REDIS_USERNAME"), Password: os.Getenv("REDIS_PASSWORD")}
	if *addr == "" {
		server, err := memredis.Listen()
		if err != nil {
			return err
		}
		defer server.Close()
		options = connect.Config{Addresses: []string{server.Addr()}}
	}
	dir, err := os.MkdirTemp("", "cron")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	store, err := openStore(filepath.Join(dir, "jobs.db"))
	if err != nil {
		return err
	}
	defer store.db.Close()

	conn, err := connect.Open(options)
	if err != nil {
		return err
	}
	defer conn.Close()
	admin := conn.Nodes[0].Client
	if err := admin.Ping(ctx).Err(); err != nil {
		return fmt.Errorf("no Redis answers at %s: %w", conn, err)
	}
	d := &demo{redis: options, admin: admin, store: store, namespace: "example-cron-" + uuid.NewString()[:8], start: time.Now()}
	defer func() { err = errors.Join(err, d.clear()) }()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return d.run(ctx)
}
