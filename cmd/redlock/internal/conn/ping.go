package conn

import (
	"context"
	"fmt"
	"time"
)

// slowAnswer is the longest time for an answer with which elections still work.
const slowAnswer = 2 * time.Second

// Ping returns nil as soon as a majority of the nodes has answered. Otherwise the error is ErrUnreachable, and names the others.
func (c *Connection) Ping(ctx context.Context) error {
	answers := make(chan error, len(c.Nodes))
	for _, n := range c.Nodes {
		c.group.Go(func() {
			// A new connection needs three answers: to HELLO, INFO and PING.
			ctx, cancel := context.WithTimeout(ctx, c.nodeTimeout()+3*slowAnswer)
			defer cancel()
			err := n.Client.Ping(ctx).Err()
			if err != nil {
				err = fmt.Errorf("%s: %w", n.Name, err)
			}
			answers <- err
		})
	}
	failed, separator, missing := ErrUnreachable, ":", c.Quorum()
	for range c.Nodes {
		if err := <-answers; err != nil {
			failed, separator = fmt.Errorf("%w%s %w", failed, separator, err), ";"
		} else if missing--; missing == 0 {
			return nil
		}
	}
	return failed
}
