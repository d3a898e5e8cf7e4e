package redlockctrl

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/resourcelock"
)

// readiness is a Runnable that finds out whether this replica could lead. Once is enough: it stops a rollout with a bad Secret,
// and a later outage of Redis must not take the webhooks of all replicas out of service.
type readiness struct {
	lock   resourcelock.Config
	period time.Duration
	shown  atomic.Bool
}

func (r *readiness) NeedLeaderElection() bool { return false }

func (r *readiness) Start(ctx context.Context) error {
	for logged := (time.Time{}); ctx.Err() == nil; backoff.Sleep(ctx, r.period) {
		err := r.probe(ctx)
		if err == nil {
			r.shown.Store(true)
			break
		}
		if ctx.Err() == nil && time.Since(logged) > time.Minute {
			logged = time.Now()
			r.lock.Logger.Error(err, "Not ready: this replica could not lead")
		}
	}
	return nil
}

func (r *readiness) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.lock.LeaseDuration)
	defer cancel()
	keys := candidate.KeysOf(r.lock.Namespace, r.lock.Name)
	err := r.lock.Manager.Probe(ctx, keys.Lease, keys.Epoch)
	if err == nil && r.lock.FenceFloor != nil {
		_, err = r.lock.FenceFloor(ctx)
	}
	return err
}

func (r *readiness) check(*http.Request) error {
	if !r.shown.Load() {
		return errors.New("this replica has not yet shown that it could lead in Redis: see its log")
	}
	return nil
}
