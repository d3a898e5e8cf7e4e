//go:build envtest

package envtest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func startCache(t *testing.T, options cache.Options) cache.Cache {
	c := must.Get(cache.New(apiServer.Config, options))
	var running sync.WaitGroup
	running.Go(func() { checkRefused(t, c.Start(t.Context()), "") })
	t.Cleanup(running.Wait)
	c.WaitForCacheSync(t.Context())
	return c
}

// awaitCache waits until the cache has the stored version of obj.
func awaitCache(t *testing.T, api, cached client.Reader, obj client.Object) {
	versionIn := func(r client.Reader) string {
		read := obj.DeepCopyObject().(client.Object)
		must.Succeed(t, client.IgnoreNotFound(r.Get(t.Context(), client.ObjectKeyFromObject(obj), read)))
		return read.GetResourceVersion()
	}
	wait.For(t, "the cache has the object", func() bool { return versionIn(api) == versionIn(cached) })
}

func asUnstructured(api client.Client, obj client.Object) *unstructured.Unstructured {
	u := &unstructured.Unstructured{Object: must.Get(runtime.DefaultUnstructuredConverter.ToUnstructured(obj))}
	u.SetGroupVersionKind(must.Get(api.GroupVersionKindFor(obj)))
	return u
}

func TestDeleteAllOfDeletesWhatItsCacheLacks(t *testing.T) {
	t.Parallel()
	filtered := startCache(t, cache.Options{DefaultLabelSelector: labels.SelectorFromSet(labels.Set{"object": "pod-0"})})
	cached := must.Get(client.New(apiServer.Config, client.Options{Cache: &client.CacheOptions{Reader: filtered, Unstructured: true}}))
	for _, selector := range []client.DeleteAllOfOption{client.HasLabels{"object"}, client.MatchingFields{"status.phase": "Pending"}} {
		api, namespace := newNamespace(t)
		for i := range 4 {
			pod := verb{subject: aPod}.object(namespace, fmt.Sprint("pod-", i))
			if i == 2 {
				pod.SetFinalizers([]string{"redlock.example/keep"})
			}
			must.Succeed(t, fencing(withoutPolicy, api).Create(inEpoch(t, 2), pod))
		}
		deleteAll := func(ctx context.Context) error {
			return fencing(withoutPolicy, cached).DeleteAllOf(ctx, &corev1.Pod{}, client.InNamespace(namespace), selector)
		}
		checkStale(t, deleteAll(inEpoch(t, 1)))
		must.Succeed(t, deleteAll(inEpoch(t, 3)))
		var left corev1.PodList
		must.Succeed(t, api.List(t.Context(), &left, client.InNamespace(namespace)))
		if len(left.Items) != 1 || left.Items[0].DeletionTimestamp == nil {
			t.Errorf("%v: %d Pods are left, want only the one with a finalizer", selector, len(left.Items))
		}
	}
}

func TestDeleteAllOfWithALimitFailsIfItsCacheCannotList(t *testing.T) {
	t.Parallel()
	reader := startCache(t, cache.Options{})
	cached := must.Get(client.New(apiServer.Config, client.Options{Cache: &client.CacheOptions{Reader: reader, Unstructured: true}}))
	_, namespace := newNamespace(t)
	limited := &client.DeleteAllOfOptions{ListOptions: client.ListOptions{Namespace: namespace, Limit: 1}}
	err := fencing(withoutPolicy, cached).DeleteAllOf(inEpoch(t, 1), &corev1.Pod{}, limited, client.MatchingFields{"status.phase": "Pending"})
	if !strings.Contains(fmt.Sprint(err), "status.phase") {
		t.Errorf("the error is %v, want the cache's error about its missing index", err)
	}
}
