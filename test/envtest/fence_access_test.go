//go:build envtest

package envtest

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/defaultlog"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// allowedTo returns a client that has only these rights on Deployments and their status.
func allowedTo(t *testing.T, api client.Client, namespace string, rights ...string) client.Client {
	t.Helper()
	name := metav1.ObjectMeta{Namespace: namespace, Name: strings.Join(rights, "-")}
	rule := rbacv1.PolicyRule{APIGroups: []string{"apps"}, Resources: []string{"deployments", "deployments/status"}, Verbs: rights}
	must.Succeed(t, client.IgnoreAlreadyExists(api.Create(t.Context(), &rbacv1.Role{ObjectMeta: name, Rules: []rbacv1.PolicyRule{rule}})))
	must.Succeed(t, client.IgnoreAlreadyExists(api.Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: name,
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: name.Name},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: name.Name}},
	})))
	wait.For(t, "the rights are in force", func() bool {
		access := &authorizationv1.ResourceAttributes{Namespace: namespace, Verb: rights[0], Group: "apps", Resource: "deployments"}
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{User: name.Name, ResourceAttributes: access}}
		return api.Create(t.Context(), review) == nil && review.Status.Allowed
	})
	cfg := rest.CopyConfig(apiServer.Config)
	cfg.Impersonate.UserName = name.Name
	return must.Get(client.New(cfg, client.Options{Mapper: api.RESTMapper()}))
}

func TestFewRightsAreEnoughToFence(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	for i, c := range []struct{ verb, rights string }{
		{"Update", "get update"},
		{"Update", "patch update"},
		{"merge patch", "patch"},
		{"JSON patch", "patch"},
		{"Apply by two field managers", "patch"},
		{"status patch", "patch"},
		{"Delete", "patch delete"},
		{"Delete", "get delete"},
		{"DeleteAllOf", "get list deletecollection"},
	} {
		v, user := verbNamed(c.verb), allowedTo(t, api, namespace, strings.Fields(c.rights)...)
		obj := v.object(namespace, fmt.Sprint("d-", i))
		must.Succeed(t, fencing(withoutPolicy, api).Create(inEpoch(t, 2), obj))
		checkStale(t, v.write(inEpoch(t, 1), &writing{fencing(withoutPolicy, user), obj, 1}))
		if err := v.write(inEpoch(t, 3), &writing{fencing(withoutPolicy, user), obj, 3}); err != nil {
			t.Errorf("%s with the rights %s: %v", c.verb, c.rights, err)
		}
	}
}

func TestClientThatCannotReadLeavesTheComparisonToThePolicy(t *testing.T) {
	log := defaultlog.Record(t)
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	user := allowedTo(t, api, namespace, "create", "update", "delete")
	showing := func() client.Client { return fencing(fenced.Fence{}, user) }
	d := verb{subject: aDeployment}.object(namespace, "d")
	must.Succeed(t, showing().Create(inEpoch(t, 1), d))
	former := &writing{showing(), d.DeepCopyObject().(client.Object), 1}

	must.Succeed(t, updateLabel(inEpoch(t, 2), &writing{showing(), d, 2}))
	checkStale(t, updateAtVersion("")(inEpoch(t, 1), former)) // Its object has the record of epoch 1.
	checkStale(t, showing().Update(inEpoch(t, 1), d))
	log.Want(1, "only the admission policy of package fenced protects objects of kind Deployment.apps")

	// The policy cannot check a deletion, so that needs an object which shows the epoch of this term.
	if err := showing().Delete(inEpoch(t, 1), former.obj); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "permission to get") {
		t.Errorf("Delete of an object without a version: %v", err)
	}
	must.Succeed(t, showing().Delete(inEpoch(t, 2), d))
}

func TestStatusIsNotWrittenWithoutItsStamp(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	user := fencing(withoutPolicy, allowedTo(t, api, namespace, "get", "update"))
	checkRefused(t, updateStatus()(inEpoch(t, 1), &writing{user, newDeployment(t, api, namespace), 1}), "stamping the object")
}

// cachedClient returns a client whose cache has the managed ConfigMaps of a namespace, also as unstructured objects, and hands out its own maps.
func cachedClient(t *testing.T, namespace string, opts cache.Options, before func(*http.Request)) client.Client {
	t.Helper()
	opts.DefaultNamespaces = map[string]cache.Config{namespace: {}}
	opts.DefaultLabelSelector = labels.SelectorFromSet(labels.Set{managedLabel: "true"})
	opts.DefaultUnsafeDisableDeepCopy = ptr.To(true)
	objects := must.Get(cache.New(apiServer.Config, opts))
	var running sync.WaitGroup
	running.Go(func() { checkRefused(t, objects.Start(t.Context()), "") })
	t.Cleanup(running.Wait)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	if !objects.WaitForCacheSync(ctx) {
		t.Fatal("the cache has not started")
	}
	api, _ := newNamespace(t)
	options := client.Options{Mapper: api.RESTMapper(), Cache: &client.CacheOptions{Reader: objects, Unstructured: true}}
	return must.Get(client.New(tappedConfig(before), options))
}

func TestHidingLeavesTheCacheAlone(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	cm := fencedObject(namespace, "cm", "")
	must.Succeed(t, fencing(withoutPolicy, api).Create(inEpoch(t, 1), cm))
	requests := 0
	cached := cachedClient(t, namespace, cache.Options{}, func(*http.Request) { requests++ })
	hiding := fencing(withoutPolicy, cached)

	kind := metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}
	for _, c := range []struct {
		obj  client.Object
		list client.ObjectList
	}{
		{&corev1.ConfigMap{}, &corev1.ConfigMapList{}},
		{&metav1.PartialObjectMetadata{TypeMeta: kind}, &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMapList"}}},
		{
			&unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "ConfigMap"}},
			&unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "v1", "kind": "ConfigMapList"}},
		},
	} {
		check := func(reader client.Reader, want int) {
			obj, list := c.obj.DeepCopyObject().(client.Object), c.list.DeepCopyObject().(client.ObjectList)
			must.Succeed(t, reader.Get(t.Context(), client.ObjectKeyFromObject(cm), obj))
			must.Succeed(t, reader.List(t.Context(), list))
			if listed := must.Get(meta.ExtractList(list))[0].(client.Object); len(obj.GetAnnotations()) != want || len(listed.GetAnnotations()) != want {
				t.Errorf("a %T from a %T has %v, and in a list %v, want %d annotations", obj, reader, obj.GetAnnotations(), listed.GetAnnotations(), want)
			}
		}
		check(hiding, 0)
		check(cached, 3)
	}
	if err := hiding.Update(inEpoch(t, 2), cm); err != nil || requests != 1 {
		t.Errorf("an update of what the cache had takes %d requests: %v", requests, err)
	}
}

// The cache drops annotations, and lacks objects without the label.
func TestFenceDoesNotDependOnWhatACacheHas(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	stripped, unlabelled := fencedObject(namespace, "stripped", ""), fencedObject(namespace, "unlabelled", "")
	unlabelled.Labels = nil
	must.Succeed(t, fencing(withoutPolicy, api).Create(inEpoch(t, 2), stripped))
	must.Succeed(t, fencing(withoutPolicy, api).Create(inEpoch(t, 2), unlabelled))
	strip := cache.Options{DefaultTransform: func(obj any) (any, error) {
		obj.(client.Object).SetAnnotations(nil)
		return obj, nil
	}}
	leader := fencing(withoutPolicy, cachedClient(t, namespace, strip, func(*http.Request) {}))
	must.Succeed(t, leader.Get(t.Context(), client.ObjectKeyFromObject(stripped), stripped))
	for _, obj := range []client.Object{stripped.DeepCopy(), unlabelled} {
		checkStale(t, updateLabel(inEpoch(t, 1), &writing{leader, obj, 1}))
		checkRefused(t, updateLabel(inEpoch(t, 3), &writing{leader, obj, 3}), "")
	}
}

// These wrappers of controller-runtime change the requests of a fenced client without its knowledge.
func TestFenceWorksOverOtherClients(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	d := newDeployment(t, api, namespace)
	must.Succeed(t, fencing(withoutPolicy, api).Update(inEpoch(t, 2), d))

	dry := fencing(withoutPolicy, client.NewDryRunClient(api))
	for _, name := range []string{"Update", "Apply by two field managers", "status Update", "Delete"} {
		checkRefused(t, verbNamed(name).write(inEpoch(t, 4), &writing{dry, d.DeepCopyObject().(client.Object), 4}), "")
	}
	checkRefused(t, dry.Update(inEpoch(t, 3), d), "") // Epoch 4 was never stored.

	namespaced := fencing(withoutPolicy, client.NewNamespacedClient(api, namespace))
	checkStale(t, namespaced.Delete(inEpoch(t, 1), &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: d.GetName()}}))
	checkStale(t, namespaced.DeleteAllOf(inEpoch(t, 1), &appsv1.Deployment{}))
	must.Succeed(t, namespaced.DeleteAllOf(inEpoch(t, 3), &appsv1.Deployment{}))
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(d), d); !apierrors.IsNotFound(err) {
		t.Errorf("after DeleteAllOf: %v", err)
	}
}
