//go:build envtest

package baddays

import (
	"context"
	"errors"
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
	client    client.Client
	uncached  client.Reader // It is nil unless the variant has ReadsUncached.
	namespace string
	period    time.Duration

	firstWrite sync.Once
	hasWritten chan struct{} // The first completed write closes it.
}

func (o *operator) newReconciler(mgr ctrl.Manager) *reconciler {
	r := &reconciler{client: mgr.GetClient(), namespace: o.namespace, period: o.scale(requeuePeriod), hasWritten: make(chan struct{})}
	if o.variant.ReadsUncached {
		r.uncached = mgr.GetAPIReader()
	}
	return r
}

// addController adds the work of a manager's leader.
func (o *operator) addController(mgr ctrl.Manager) error {
	r, v := o.newReconciler(mgr), o.variant
	options := controller.Options{EnableWarmup: &v.IsWarm}
	if v.IsBusy {
		options.MaxConcurrentReconciles = busyWorkers
	}
	if v.HasRateLimiter {
		options.MaxConcurrentReconciles = limitedWorkers
	}
	// The predicate keeps the controller from reacting to its own writes.
	err := ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).WithEventFilter(predicate.LabelChangedPredicate{}).
		WithOptions(options).Complete(r)
	return errors.Join(err, mgr.Add(term(o.busy, r.hasWritten)))
}

func (r *reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var object corev1.ConfigMap
	if err := r.read(ctx, request.NamespacedName, &object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if object.Namespace == largeNamespace {
		return ctrl.Result{}, nil
	}
	if object.Namespace != r.namespace { // So many writes would hide when the informers have seen their objects.
		report(change{at: time.Now(), kind: reconciled, object: request.Name})
		return ctrl.Result{}, nil
	}
	err := r.client.Patch(ctx, &object, client.RawPatch(types.MergePatchType, newPatch()))
	reportWrite(request.Name, err)
	if err != nil {
		return ctrl.Result{}, err
	}
	r.firstWrite.Do(func() { close(r.hasWritten) })
	if strings.HasPrefix(request.Name, periodicObject) {
		return ctrl.Result{RequeueAfter: r.period}, nil
	}
	return ctrl.Result{}, nil
}

func (r *reconciler) read(ctx context.Context, key client.ObjectKey, object *corev1.ConfigMap) error {
	if r.uncached == nil {
		return r.client.Get(ctx, key, object)
	}
	report(change{at: time.Now(), kind: beganRead})
	defer func() { report(change{at: time.Now(), kind: endedRead}) }()
	return r.uncached.Get(ctx, key, object)
}

func newPatch() []byte {
	return fmt.Appendf(nil, `{"data": {"reconciled": %q}}`, time.Now().Format(time.RFC3339Nano))
}

func reportWrite(object string, err error) {
	kind := reconciled
	if err != nil {
		kind = failed
	}
	report(change{at: time.Now(), kind: kind, object: object})
}
