package kubelease

import (
	"context"
	"strconv"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/ndyakov/go-redlock/internal/kube/kubeapi"
)

// request is one call of client-go for the Lease.
type request func(context.Context) (*coordinationv1.Lease, error)

// send sends a request, and again after each third of the LeaseDuration without an answer. The first
// result counts. So a lost request costs no more time than with client-go, and a slow answer is not
// thrown away. Each copy must have a timeout.
func (c *Client) send(ctx context.Context, leaseDuration time.Duration, request request) (*coordinationv1.Lease, error) {
	type result struct {
		object *coordinationv1.Lease
		err    error
	}
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	known, first := c.Latest(), make(chan result, 1)
	resendAfter := leaseDuration / 3
	// A short lease keeps resending until its first copy times out.
	maxSends := max(3, int(kubeapi.MinWriteTimeout/max(resendAfter, time.Second)))
	for sends := 1; ; sends++ {
		requests.Go(func() {
			object, err := request(ctx)
			select {
			case first <- result{object, err}:
			default:
			}
		})
		var again <-chan time.Time
		if sends < maxSends {
			again = time.After(resendAfter)
		}
		select {
		case <-again:
		case r := <-first:
			if r.err == nil {
				c.observe(known, r.object)
			}
			return r.object, r.err
		}
	}
}

// do makes one request, with the timeout of its kind.
func (c *Client) do(ctx context.Context, kind kubeapi.Kind, request request) (object *coordinationv1.Lease, err error) {
	err = c.Election.Do(ctx, kind, func(ctx context.Context) (err error) {
		object, err = request(ctx)
		return err
	})
	return object, err
}

// observe records an answer. known is the latest Lease from before its request was sent.
func (c *Client) observe(known, object *coordinationv1.Lease) {
	if hasGoneBack(known, object) {
		c.Election.RecordRestore()
	}
	c.latest.Store(object)
}

// hasGoneBack reports whether a later answer shows an earlier state of etcd. Either Lease may be nil.
//
// A resource version is a revision of etcd, so it grows even if the Lease is created again. An API server with other versions shows
// no restore.
func hasGoneBack(before, after *coordinationv1.Lease) bool {
	if before == nil || after == nil {
		return false
	}
	was, wasErr := strconv.ParseUint(before.ResourceVersion, 10, 64)
	is, isErr := strconv.ParseUint(after.ResourceVersion, 10, 64)
	return wasErr == nil && isErr == nil && is < was
}
