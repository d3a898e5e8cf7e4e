// Package block is what each block of Go on the pages is compiled in. Statements may use these names without declaring them;
// what they declare themselves hides them.
package block

import (
	"context"
	"database/sql"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/redlock"
)

var (
	ctx context.Context
	db  *sql.DB

	rdb                 *redis.Client
	nodeA, nodeB, nodeC *redis.Client
	password            string

	manager *redlock.Manager

	tenant string
	tracer interface {
		Start(context.Context, string) (context.Context, interface{ End() })
	}
)

// The caller's own work.

func updateOrder(ctx context.Context, id int, fence uint64) error { return nil }
func run(ctx context.Context, epoch uint64)                       {}
func report(ctx context.Context) error                            { return nil }
func workOn(ctx context.Context, shard int, epoch uint64) error   { return nil }
func pay(ctx context.Context, order string) error                 { return nil }
func send(ctx context.Context, invoice int) error                 { return nil }
