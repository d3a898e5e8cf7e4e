package election

import (
	"context"
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Term is an entry in an election's [History]. It is the same type as [redlock.Term], the name used for a plain lock's history.
type Term = redlock.Term

// History returns about 100 recent terms from the last 30 days, oldest first. It omits the terms of candidates that set
// redlock.Config.NoHistory, or lack permission for the key {namespace/name}:history.
func History(ctx context.Context, m *redlock.Manager, namespace, name string) ([]Term, error) {
	if m == nil {
		return nil, errors.New("election: History needs a Manager, and it is nil")
	}
	keys, err := candidate.NewKeys(namespace, name)
	if err != nil {
		return nil, fmt.Errorf("election: %w", err)
	}
	return m.History(ctx, keys.Lease, keys.Epoch)
}
