// Command sharded-controller spreads the objects of a controller over all replicas, in shards with a leader each. It needs
// nothing but Go:
//
//	go run ./examples/sharded-controller
//
// It starts an embedded Redis and three members, which are processes of their own and share 12 shards. One member is killed, and
// another one joins. Each line shows which member works on which shard.
//
// Members report every reconciliation. The demo exits with 1 if an object was left out, or if two members worked on it at the
// same time or under one epoch. Copy member.go.
package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ndyakov/go-redlock/internal/memredis"
)

func main() {
	ctrl.SetLogger(logr.FromSlogHandler(slog.NewTextHandler(os.Stderr, nil)))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var err error
	if name := os.Getenv(memberVariable); name != "" {
		err = runChild(name)
	} else {
		err = run(ctx, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "sharded-controller:", err)
		os.Exit(1)
	}
}

// run runs the demo. It returns an error if a step does not succeed within a minute.
func run(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	server, err := memredis.Listen()
	if err != nil {
		return err
	}
	defer server.Close()
	g := newGroup(out, server.Addr())
	defer func() { g.kill(g.names()...) }()

	fmt.Fprintf(out, "1. The members a, b and c start, and share %d objects in %d shards.\n\n  shard ", len(objects()), numShards)
	for shard := range numShards {
		fmt.Fprintf(out, "%4d", shard)
	}
	fmt.Fprintln(out)
	if err := g.start("a", "b", "c"); err != nil {
		return err
	}
	if err := g.settle(ctx); err != nil {
		return err
	}

	fmt.Fprintf(out, "\n2. b is killed. The others get its shards when its leases have expired, after %v.\n\n", leaseDuration)
	g.kill("b")
	if err := g.settle(ctx); err != nil {
		return err
	}

	fmt.Fprint(out, "\n3. d joins. The others hand over some of their shards.\n\n")
	if err := g.start("d"); err != nil {
		return err
	}
	if err := g.settle(ctx); err != nil {
		return err
	}

	fmt.Fprint(out, "\n4. All members stop.\n\n")
	if err := g.stop(ctx); err != nil {
		return err
	}
	if err := check(g.history.all); err != nil {
		return err
	}
	fmt.Fprintf(out, "All of it happened as it should, in %.1fs: every object was worked on, %d times in total, and never by two members\n"+
		"at the same time or under one epoch.\n", time.Since(g.began).Seconds(), len(g.history.all))
	return nil
}
