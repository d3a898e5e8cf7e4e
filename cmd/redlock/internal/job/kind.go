package job

import (
	"context"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// IsForgotten reports whether a name that has neither a holder nor a last run is only what Forget has left. Its counters stay for
// ever, and that of redlock run --once looks like an election. But Forget counts in Fence, and every later election in Epoch.
//
// It is false if the Redis user may not find that out.
func IsForgotten(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (bool, error) {
	fence, err := m.LastToken(ctx, keys.Fence)
	if fence == 0 {
		return false, unlessForbidden(err)
	}
	epoch, err := m.LastToken(ctx, keys.Epoch)
	if err = unlessForbidden(err); err != nil || epoch > fence {
		return false, err
	}
	last, err := runs.Read(ctx, m, keys.LastRun)
	if err != nil || !last.IsEmpty() {
		return false, unlessForbidden(err)
	}
	// The mark of Forget expires with the last run of a command. Without it, equal counters are those of redlock epoch --raise.
	return !last.Forgotten.At.IsZero() || 0 < epoch && epoch < fence, nil
}

// KindOf returns whether a name is a scan.Job, a scan.Election, both or neither. Its keys alone cannot tell.
func KindOf(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (scan.Kind, error) {
	h, err := candidate.Read(ctx, m, keys)
	if err != nil {
		return 0, err
	}
	switch last, err := runs.Summarize(ctx, m, keys, h.Epoch); {
	case err != nil:
		return 0, err
	case Is(last, h):
		return scan.Job, nil
	case last != nil:
		return scan.Job | scan.Election, nil
	case h.Held():
		return scan.Election, nil
	}
	if isForgotten, err := IsForgotten(ctx, m, keys); err != nil || isForgotten {
		return 0, err
	}
	if epoch, err := m.LastToken(ctx, keys.Epoch); epoch == 0 {
		return 0, unlessForbidden(err)
	}
	return scan.Election, nil
}

func unlessForbidden(err error) error {
	if candidate.IsNoPermission(err) {
		return nil
	}
	return err
}
