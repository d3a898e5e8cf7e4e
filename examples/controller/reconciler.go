package main

import (
	"context"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/redlockctrl"
)

const (
	managedLabel   = "redlock.example/managed"
	keysAnnotation = "redlock.example/keys"
)

// managedConfigMaps limits the cache, and so the reconciler, to the labelled ConfigMaps of one namespace.
func managedConfigMaps(namespace string) cache.Options {
	managed := labels.SelectorFromSet(labels.Set{managedLabel: "true"})
	return cache.Options{
		DefaultNamespaces: map[string]cache.Config{namespace: {}},
		ByObject:          map[client.Object]cache.ByObject{&corev1.ConfigMap{}: {Label: managed}},
	}
}

// reconciler annotates each ConfigMap with the number of its keys.
type reconciler struct{ client.Client }

func addReconciler(mgr *redlockctrl.Manager) error {
	// This client adds the epoch to each write, and refuses to write an object that a later leader has written.
	api, err := mgr.FencedClient(fenced.Fence{HideStamps: true})
	if err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(reconciler{api})
}

func (r reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var configMap corev1.ConfigMap
	if err := r.Get(ctx, req.NamespacedName, &configMap); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	metav1.SetMetaDataAnnotation(&configMap.ObjectMeta, keysAnnotation, strconv.Itoa(len(configMap.Data)))
	// The update is sent even if the count is right, because an object refuses former leaders only once it has the new epoch.
	// An update that changes nothing causes no further Reconcile.
	return ctrl.Result{}, r.Update(ctx, &configMap)
}
