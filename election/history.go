package election

import (
	"context"
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Term is a term in the history of an election. It is the same type as [redlock.Term]: use this name with [History], and that one
// with the history of a plain lock.
type Term = redlock.Term

// History returns the last terms of an election, the oldest first: about 100, of the last 30 days. It lacks those of candidates
// with redlock.Config.NoHistory, or without the right to the key {namespace/name}:history.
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
