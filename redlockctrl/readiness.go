package redlockctrl

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/webhook"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/kube/kubelock"
	"github.com/ndyakov/go-redlock/internal/outage"
)

// readiness finds out whether this replica could lead. Once is enough: it stops a rollout with a bad Secret, and a later outage of
// Redis must not take the webhooks of all replicas out of service.
//
// A webhook gets requests only when its Pod is ready, so readiness must not wait for anything that may need a conversion webhook.
// The cache may need one, and Runnables start only after the cache, so readiness is no Runnable. A FenceFloor may need one too, so
// readiness waits for the floor only in a manager without webhooks.
type readiness struct {
	lock        *kubelock.Config
	probeStores func(context.Context) error

	hasWebhooks   atomic.Bool
	reachedStores atomic.Bool
	couldLead     atomic.Bool // The stores and the FenceFloor have all answered once.
}

var errNotShown = errors.New("this replica has not yet shown that it could lead: see its log")

func (r *readiness) run(ctx context.Context) {
	var failures outage.Tracker
	for ; ctx.Err() == nil; backoff.Sleep(ctx, r.lock.RetryPeriod) {
		err := r.probe(ctx)
		if err == nil {
			r.couldLead.Store(true)
			return
		}
		if news, _ := failures.Record(true, time.Now()); news != outage.NoNews && ctx.Err() == nil {
			r.lock.Logger.Error(err, "Not ready: this replica could not lead")
		}
	}
}

func (r *readiness) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.lock.LeaseDuration)
	defer cancel()
	if err := r.probeStores(ctx); err != nil {
		return err
	}
	r.reachedStores.Store(true)
	if r.lock.FenceFloor == nil {
		return nil
	}
	_, err := r.lock.FenceFloor(ctx)
	return err
}

func (r *readiness) check(*http.Request) error {
	if r.couldLead.Load() || r.hasWebhooks.Load() && r.reachedStores.Load() {
		return nil
	}
	return errNotShown
}

// GetWebhookServer returns the manager's webhook server. After this call, readiness does not wait for Config.FenceFloor, which may need one
// of its webhooks.
func (m *Manager) GetWebhookServer() webhook.Server {
	if m.ready != nil {
		m.ready.hasWebhooks.Store(true)
	}
	return m.Manager.GetWebhookServer()
}
