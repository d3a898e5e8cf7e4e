package fenced

import (
	"context"
	"fmt"
	"math"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// maxFloor is the highest epoch that an object can make an election exceed, so that the counter has room left.
const maxFloor = 1 << 62

// term is the term that writes. Its election and lease are known only if the context of the write has them.
type term struct {
	epoch    uint64
	election string
	lease    candidate.Lease
}

func (c *Client) termOf(ctx context.Context) (term, error) {
	epoch, err := c.Epoch(ctx)
	if err != nil {
		return term{}, err
	}
	if epoch > math.MaxInt64 {
		return term{}, fmt.Errorf("fenced: the epoch function returns %d: return at most 2^63-1", epoch)
	}
	if t := candidate.From(ctx); t.Epoch == epoch && c.keys.hasElections {
		return term{epoch, t.Election, t.Lease}, nil
	}
	return term{epoch: epoch}, nil
}

// refuse returns the error for an object that has a later epoch.
func (t term) refuse(ctx context.Context, target *unstructured.Unstructured, later uint64) error {
	reason := fmt.Errorf("epoch %d is stale: epoch %d has written", t.epoch, later)
	forbidden := apierrors.NewForbidden(resourceOf(target), target.GetName(), reason)
	consequence := t.makeWay(ctx, later)
	return fmt.Errorf("%w: %w%s", forbidden, ErrStale, consequence)
}

// makeWay ends the term if it still has its lease, and returns the end of an error's text. No later leader exists then, so the later
// epoch comes from a backup or from before a loss of data, and only a new term can exceed it.
func (t term) makeWay(ctx context.Context, later uint64) string {
	if t.lease == nil {
		return ""
	}
	if later > maxFloor {
		return "; no election counts that far: reset the epoch of the object"
	}
	if err := t.lease.Supersede(ctx, later); err != nil {
		return "; " + err.Error()
	}
	return "; this leader still holds its lease, so it steps down, and the next term has a higher epoch"
}
