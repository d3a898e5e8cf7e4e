package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"sync"

	"github.com/redis/go-redis/v9"
	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/locate"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/wire"
)

// nodeCounter is the counter of epochs on one node. Its JSON names are part of the command's interface.
type nodeCounter struct {
	Node  string  `json:"node"`
	Epoch *uint64 `json:"epoch,omitempty"` // Epoch is nil if Error is set.
	Error string  `json:"error,omitempty"`
}

func newEpochCommand(g *globals) *cobra.Command {
	var o output.Format
	var floor uint64
	cmd := &cobra.Command{
		Use:   "epoch NAME",
		Short: "Show or raise the epoch counter on every node",
		Long: `Show or raise the epoch counter on every node, for an election or a job.

If Redis has lost the counter, raise it to the highest epoch that your data has seen. The next
term gets a higher one. A counter is never lowered, and a leader keeps its term and its epoch.
This also works for the fencing tokens of a job in Go. --raise does not wait for replicas. It
raises both keys, :epoch and :fence. If the Redis user may write only one, it raises that and warns.

The exit code is 0 only if it succeeds on every node. If a node does not respond, the exit code
is 69: repeat the command when the node is back. That is always safe.`,
		Example: `  redlock epoch nightly
  redlock epoch nightly --raise 1200`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return err
			}
			if floor >= math.MaxInt64 {
				return exit.UsageError(fmt.Errorf("--raise is %d: it must be below %d, the highest epoch", floor, int64(math.MaxInt64)))
			}
			c, n, err := g.openFor(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer c.Close()
			if floor > 0 && n.Name == args[0] {
				g.warnOfLostNamespace(cmd.Context(), c, n)
			}
			counters, err := g.raiseCounters(cmd.Context(), c.Nodes, n.Keys(), floor)
			return errors.Join(err, o.Write(cmd.OutOrStdout(), counters, func(w io.Writer, _ bool) { writeCounters(w, counters) }))
		},
	}
	addOutputFlag(cmd, &o)
	cmd.Flags().Uint64Var(&floor, "raise", 0, "raise the counter to this `number` where it is lower")
	return cmd
}

// warnOfLostNamespace warns if n may mean namespace/name. A Redis that has lost its counters cannot tell.
func (g *globals) warnOfLostNamespace(ctx context.Context, c *conn.Connection, n scan.Name) {
	if _, ok := locate.Split(n); !ok {
		return
	}
	if epoch, err := n.Keys().LastEpoch(ctx, c.Manager); err == nil && epoch == 0 {
		output.Warn(g.log, fmt.Sprintf("Redis does not know %q, so all of it counts as the name: if it begins with a namespace, repeat this with -n", n.Name))
	}
}

// raiseCounters returns an entry for each node, even if it returns an error. With a floor of 0 it only reads.
func (g *globals) raiseCounters(ctx context.Context, nodes []conn.Node, keys candidate.Keys, floor uint64) ([]nodeCounter, error) {
	counters, errs := make([]nodeCounter, len(nodes)), make([]error, len(nodes))
	forbidden := make([]string, len(nodes))
	var group sync.WaitGroup
	for i, n := range nodes {
		group.Go(func() {
			epoch, err := keys.HighestCounter(func(key string) (uint64, error) {
				epoch, err := raiseCounter(ctx, n, key, floor)
				if floor > 0 && candidate.IsNoPermission(err) {
					forbidden[i] = key
				}
				return epoch, err
			})
			if err != nil {
				counters[i], errs[i] = nodeCounter{Node: n.Name, Error: err.Error()}, fmt.Errorf("%s: %w", n.Name, err)
			} else {
				counters[i] = nodeCounter{Node: n.Name, Epoch: &epoch}
			}
		})
	}
	group.Wait()
	err := errors.Join(errs...)
	if key := cmp.Or(forbidden...); key != "" && err == nil {
		output.Warn(g.log, fmt.Sprintf("the Redis user may not raise %s; jobs in Go count in %s, all others in %s", key, keys.Fence, keys.Epoch))
	}
	return counters, err
}

func raiseCounter(ctx context.Context, n conn.Node, key string, floor uint64) (uint64, error) {
	epoch, err := n.Client.Eval(ctx, wire.RaiseCounter.Text, []string{key}, floor).Uint64()
	switch {
	case redis.HasErrorPrefix(err, wire.BadCounter), errors.Is(err, strconv.ErrRange), epoch > math.MaxInt64:
		return 0, exit.WithCode(exit.NoElection, fmt.Errorf("%s is not a counter: use another name, or delete the key and use --raise", key))
	case err != nil && !errors.As(err, new(redis.Error)):
		return 0, exit.WithCode(exit.Unreachable, err)
	default:
		return epoch, err
	}
}

func writeCounters(w io.Writer, counters []nodeCounter) {
	fmt.Fprintln(w, "NODE\tEPOCH")
	for _, c := range counters {
		if c.Epoch == nil {
			fmt.Fprint(w, output.Line(c.Node, "unknown"))
		} else {
			fmt.Fprint(w, output.Line(c.Node, *c.Epoch))
		}
	}
}
