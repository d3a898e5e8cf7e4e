//go:build envtest

package envtest

import (
	"context"
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	appsv1apply "k8s.io/client-go/applyconfigurations/apps/v1"
	autoscalingv1apply "k8s.io/client-go/applyconfigurations/autoscaling/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/fenced"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

const widgets = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: widgets.redlock.example
spec:
  group: redlock.example
  names: {kind: Widget, listKind: WidgetList, plural: widgets, singular: widget}
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            status:
              type: object
              properties:
                phase: {type: string}
`

// newWidget returns a custom resource. Its status cannot have an annotation.
func newWidget(t *testing.T, api client.Client, namespace string) client.Object {
	t.Helper()
	for _, obj := range decode(t, []byte(widgets)) {
		if err := api.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(obj), client.FieldOwner("test"), client.ForceOwnership); err != nil {
			t.Fatal(err)
		}
	}
	w := aWidget()
	w.SetNamespace(namespace)
	w.SetName("w")
	wait.For(t, "a Widget is made", func() bool { return api.Create(t.Context(), w) == nil })
	return w
}

func newDeployment(t *testing.T, api client.Client, namespace string) client.Object {
	t.Helper()
	d := aDeployment()
	d.SetNamespace(namespace)
	d.SetName("d")
	if err := api.Create(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	return d
}

func setStatus(t *testing.T, obj client.Object, value int64) {
	t.Helper()
	switch o := obj.(type) {
	case *appsv1.Deployment:
		o.Status.ObservedGeneration = value
	case *unstructured.Unstructured:
		o.Object["status"] = map[string]any{"phase": string(rune('0' + value))}
	default:
		t.Fatalf("no status of a %T is known here", obj)
	}
}

func TestFencedStatus(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]func(*testing.T, client.Client, string) client.Object{
		"custom resource": newWidget,
		"Deployment":      newDeployment,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			api, namespace := newNamespace(t)
			installFence(t, api, namespace)
			ctx, sent := t.Context(), &meddler{Client: api}
			obj := create(t, api, namespace)
			old, current := during(t, sent, 1), during(t, sent, 2)
			update := func(c *fenced.Client, obj client.Object, value int64) error {
				setStatus(t, obj, value)
				return c.Status().Update(ctx, obj)
			}
			patch := func(c *fenced.Client, obj client.Object, value int64, from func(client.Object) client.Patch) error {
				before := obj.DeepCopyObject().(client.Object)
				setStatus(t, obj, value)
				return c.Status().Patch(ctx, obj, from(before))
			}
			blind := func(o client.Object) client.Patch { return client.MergeFrom(o) }
			optimistic := func(o client.Object) client.Patch {
				return client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{})
			}
			check := func(what string, err error, patches int) {
				t.Helper()
				if err != nil || sent.patches != patches {
					t.Errorf("%s: %v, with %d stamps before it, want %d", what, err, sent.patches, patches)
				}
				sent.patches = 0
			}
			check("the first update of a term", update(old, obj, 1), 1)
			check("the second", update(old, obj, 2), 0)
			check("a patch", patch(old, obj, 3, blind), 0)
			check("an optimistic patch", patch(old, obj, 4, optimistic), 0)
			read := obj.DeepCopyObject().(client.Object) // by the old leader, in its own term

			check("the first patch of the next term", patch(current, obj, 5, optimistic), 1)
			for name, err := range map[string]error{
				"an update after an old read":           update(old, read.DeepCopyObject().(client.Object), 6),
				"an optimistic patch after an old read": patch(old, read.DeepCopyObject().(client.Object), 6, optimistic),
			} {
				if !apierrors.IsConflict(err) {
					t.Errorf("%s: %v", name, err)
				}
			}
			checkRefused(t, patch(old, read.DeepCopyObject().(client.Object), 6, blind), "epoch 1 is stale: epoch 2 has written")
			unread := read.DeepCopyObject().(client.Object)
			unread.SetResourceVersion("")
			checkRefused(t, update(old, unread, 6), "epoch 1 is stale: epoch 2 has written")
			if unread.GetResourceVersion() != "" {
				t.Error("an update without a version has one after it was refused")
			}
			if err := update(old, obj.DeepCopyObject().(client.Object), 6); !errors.Is(err, fenced.ErrStale) {
				t.Errorf("an update after a fresh read: %v", err)
			}
			sent.patches = 0
			check("the current leader's next update", update(current, obj, 7), 0)
		})
	}
}

// The API server stores annotations that are sent with the status of a Deployment.
func TestFenceKeepsEpochsFromStatusUpdates(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	d := newDeployment(t, api, namespace)
	if err := during(t, api, 2).Update(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	updateStatus := func(epoch string) error {
		d.SetAnnotations(map[string]string{fenced.DefaultAnnotation: epoch})
		return api.Status().Update(t.Context(), d) // d gets the new resourceVersion.
	}
	checkRefused(t, updateStatus("1"), "epoch 1 is stale")
	checkRefused(t, updateStatus("2"), "")
	checkRefused(t, updateStatus("1"), "epoch 1 is stale")
}

// A scale has the resourceVersion of its object.
func TestFencedScale(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	d := newDeployment(t, api, namespace).(*appsv1.Deployment)
	ctx := t.Context()
	scale := func(epoch uint64, replicas int32) error {
		return during(t, api, epoch).SubResource("scale").Update(ctx, d.DeepCopy(),
			client.WithSubResourceBody(&autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: replicas}}))
	}
	patch := func(epoch uint64, body string) error {
		return during(t, api, epoch).SubResource("scale").Patch(ctx, d.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(body)),
			client.WithSubResourceBody(&autoscalingv1.Scale{}))
	}
	apply := func(epoch uint64, replicas int32) error {
		return during(t, api, epoch).SubResource("scale").Apply(ctx, appsv1apply.Deployment(d.Name, namespace), &client.SubResourceApplyOptions{
			ApplyOptions:    client.ApplyOptions{FieldManager: "test", Force: ptr.To(true)},
			SubResourceBody: autoscalingv1apply.Scale().WithName(d.Name).WithNamespace(namespace).WithSpec(autoscalingv1apply.ScaleSpec().WithReplicas(replicas)),
		})
	}
	check := func(replicas int32, epoch string) {
		t.Helper()
		var stored appsv1.Deployment
		if err := api.Get(context.WithoutCancel(ctx), client.ObjectKeyFromObject(d), &stored); err != nil {
			t.Fatal(err)
		}
		if *stored.Spec.Replicas != replicas || stored.Annotations[fenced.DefaultAnnotation] != epoch {
			t.Errorf("%d replicas under epoch %q, want %d under %s", *stored.Spec.Replicas, stored.Annotations[fenced.DefaultAnnotation], replicas, epoch)
		}
	}
	checkRefused(t, scale(2, 3), "")
	check(3, "2")
	checkRefused(t, scale(1, 4), "epoch 1 is stale")
	checkRefused(t, patch(3, `{"spec":{"replicas":5}}`), "")
	check(5, "3")
	checkRefused(t, patch(2, `{"spec":{"replicas":4}}`), "epoch 2 is stale")
	checkRefused(t, apply(4, 6), "")
	check(6, "4")
	checkRefused(t, apply(3, 7), "epoch 3 is stale")
	check(6, "4")
}

// Generated apply configurations, and an unstructured object.
func TestFencedStatusApply(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	installFence(t, api, namespace)
	d := newDeployment(t, api, namespace).(*appsv1.Deployment)
	typed := func(epoch uint64, generation int64) error {
		status := appsv1apply.DeploymentStatus().WithObservedGeneration(generation)
		return during(t, api, epoch).Status().Apply(t.Context(), appsv1apply.Deployment(d.Name, namespace).WithStatus(status), client.FieldOwner("test"), client.ForceOwnership)
	}
	untyped := func(epoch uint64, generation int64) error {
		u := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "apps/v1", "kind": "Deployment",
			"metadata": map[string]any{"namespace": namespace, "name": d.Name}, "status": map[string]any{"observedGeneration": generation}}}
		return during(t, api, epoch).Status().Apply(t.Context(), client.ApplyConfigurationFromUnstructured(u), client.FieldOwner("test"), client.ForceOwnership)
	}
	checkRefused(t, typed(2, 1), "")
	checkRefused(t, untyped(3, 2), "")
	checkRefused(t, typed(2, 3), "epoch 2 is stale")
	checkRefused(t, untyped(2, 3), "epoch 2 is stale")
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(d), d); err != nil || d.Status.ObservedGeneration != 2 {
		t.Errorf("the status has generation %d (%v), want 2", d.Status.ObservedGeneration, err)
	}
}
