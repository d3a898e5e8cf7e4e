//go:build envtest

package baddays

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
)

const (
	oldObject      = "old"      // It exists from the start, so each term has something to write.
	periodicObject = "periodic" // An object whose name has this prefix is reconciled again after each requeuePeriod.
	requeuePeriod  = 2 * time.Second
)

// reconciler is an ordinary controller of ConfigMaps. It reads from the cache, writes without a timeout, and returns its errors.
type reconciler struct {
	client client.Client
	pace   pace

	firstWrite sync.Once
	hasWritten chan struct{} // The first completed write closes it.
}

func addController(mgr ctrl.Manager, p pace, v variant) (*reconciler, error) {
	r := &reconciler{client: mgr.GetClient(), pace: p, hasWritten: make(chan struct{})}
	options := controller.Options{EnableWarmup: &v.IsWarm}
	if v.HasRateLimiter {
		options.MaxConcurrentReconciles = limitedWorkers
	}
	// The predicate keeps the controller from reacting to its own writes.
	return r, ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).WithEventFilter(predicate.LabelChangedPredicate{}).
		WithOptions(options).Complete(r)
}

func (r *reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var object corev1.ConfigMap
	if err := r.client.Get(ctx, request.NamespacedName, &object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if object.Namespace == largeNamespace {
		return ctrl.Result{}, nil
	}
	patch := fmt.Appendf(nil, `{"data": {"reconciled": %q}}`, time.Now().Format(time.RFC3339Nano))
	if err := r.client.Patch(ctx, &object, client.RawPatch(types.MergePatchType, patch)); err != nil {
		report(change{at: time.Now(), kind: failed, object: request.Name})
		return ctrl.Result{}, err
	}
	report(change{at: time.Now(), kind: reconciled, object: request.Name})
	r.firstWrite.Do(func() { close(r.hasWritten) })
	if strings.HasPrefix(request.Name, periodicObject) {
		return ctrl.Result{RequeueAfter: r.pace.scale(requeuePeriod)}, nil
	}
	return ctrl.Result{}, nil
}
