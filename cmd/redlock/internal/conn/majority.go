package conn

import (
	"context"
	"fmt"
	"time"
)

// OnMajority calls do for all nodes at the same time, and returns the results of the first majority that succeeds. The other calls
// continue until they have ended or the Connection is closed. If no majority succeeds, the error is ErrUnreachable and names the
// nodes that failed.
func OnMajority[T any](ctx context.Context, c *Connection, do func(context.Context, Node) (T, error)) (results []T, err error) {
	type answer struct {
		result T
		err    error
	}
	answers := make(chan answer, len(c.Nodes))
	for _, n := range c.Nodes {
		c.group.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, c.nodeTimeout()+2*time.Second)
			defer cancel()
			result, err := do(ctx, n)
			if err != nil {
				err = fmt.Errorf("%s: %w", n.Name, err)
			}
			answers <- answer{result, err}
		})
	}
	for range c.Nodes {
		switch a := <-answers; {
		case a.err == nil:
			if results = append(results, a.result); len(results) == c.Manager.Quorum() {
				return results, nil
			}
		case err == nil:
			err = fmt.Errorf("%w: %w", ErrUnreachable, a.err)
		default:
			err = fmt.Errorf("%w; %w", err, a.err)
		}
	}
	return nil, err
}

func ping(ctx context.Context, n Node) (struct{}, error) { return struct{}{}, n.Client.Ping(ctx).Err() }
