package kubelease

import (
	"context"
	"errors"
	"sync/atomic"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/ndyakov/go-redlock/internal/boottime"
	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
)

// ErrTaken means that another candidate has taken the Lease. It may have released it since.
var ErrTaken = errors.New("the Kubernetes Lease has gone to another holder")

// EndsTerm reports whether an error of Renew is final.
func EndsTerm(err error) bool { return errors.Is(err, ErrTaken) || errors.Is(err, kubeapi.ErrRestored) }

// Holding is a Lease that this candidate has taken. Its calls take turns.
type Holding struct {
	client *Client

	// object holds the Lease as it was last read or written, or nil if it does not exist. A call takes it out as a lock.
	object chan *coordinationv1.Lease

	isOutdated  bool // A write over the object has met a conflict. Only the call that has the object uses this.
	hasGoneBack atomic.Bool
}

// Take writes this candidate over a Lease that was read, which may be nil. It returns the moment before the write was sent.
func (c *Client) Take(ctx context.Context, over *coordinationv1.Lease, claim Claim) (*Holding, boottime.Instant, error) {
	if err := c.Election.Err(); err != nil {
		return nil, boottime.Instant{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, claim.LeaseDuration) // A later answer could begin no term.
	defer cancel()
	object, sent, err := c.write(ctx, over, c.held(over, claim), claim.LeaseDuration)
	if err != nil {
		return nil, sent, err
	}
	h := &Holding{client: c, object: make(chan *coordinationv1.Lease, 1)}
	h.object <- object
	return h, sent, nil
}

// Renew writes the claim. It also restores a Lease that somebody has deleted or emptied. It returns the moment before the write was
// sent.
func (h *Holding) Renew(ctx context.Context, claim Claim) (boottime.Instant, error) {
	sent, err := h.change(ctx, claim, h.client.held)
	if h.hasGoneBack.Load() {
		return sent, kubeapi.ErrRestored
	}
	return sent, err
}

// Release releases the Lease, unless another candidate has taken it.
func (h *Holding) Release(ctx context.Context, claim Claim) error {
	_, err := h.change(ctx, claim, func(over *coordinationv1.Lease, claim Claim) *coordinationv1.Lease {
		if over == nil || Holder(over) == "" {
			return nil
		}
		return h.client.released(over, claim)
	})
	if errors.Is(err, ErrTaken) {
		return nil
	}
	return err
}

// maxWrites bounds the attempts of one change. A conflict is mostly with a new label, or with a write of this candidate whose answer
// was lost.
const maxWrites = 3

// change writes what next returns, unless that is nil. After a conflict it reads the Lease, and calls next again.
func (h *Holding) change(ctx context.Context, claim Claim, next func(*coordinationv1.Lease, Claim) *coordinationv1.Lease) (sent boottime.Instant, err error) {
	var object *coordinationv1.Lease
	select {
	case object = <-h.object:
		defer func() { h.object <- object }()
	case <-ctx.Done():
		return sent, ctx.Err()
	}
	known := object
	observe := func(stored *coordinationv1.Lease) {
		if object = stored; hasGoneBack(known, stored) {
			h.hasGoneBack.Store(true)
		}
	}
	for range maxWrites {
		if h.isOutdated {
			stored, err := h.client.Read(ctx, claim.LeaseDuration)
			if err != nil {
				return sent, err
			}
			observe(stored)
			h.isOutdated = false
		}
		if h.hasLaterHolder(object, claim) {
			return sent, ErrTaken
		}
		wanted := next(object, claim)
		if wanted == nil {
			return sent, nil
		}
		var stored *coordinationv1.Lease
		if stored, sent, err = h.client.write(ctx, object, wanted, claim.LeaseDuration); err == nil {
			observe(stored)
		}
		if !isOvertaken(err) && !apierrors.IsNotFound(err) {
			return sent, err
		}
		h.isOutdated = true
	}
	return sent, err
}

// hasLaterHolder reports whether another term has begun. One that was released has left its AcquireTime.
func (h *Holding) hasLaterHolder(object *coordinationv1.Lease, claim Claim) bool {
	if object == nil {
		return false
	}
	if Holder(object) != "" {
		return !h.client.Names(object, claim.Began)
	}
	acquired := object.Spec.AcquireTime
	return acquired != nil && !acquired.Equal(microTime(claim.Began))
}
