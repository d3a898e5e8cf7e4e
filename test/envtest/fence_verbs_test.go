//go:build envtest

package envtest

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1apply "k8s.io/client-go/applyconfigurations/autoscaling/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// verb is one way to write an object.
type verb struct {
	name     string
	requests [2]int // The fenced client sends so many for the first write of a term, and for the next. The plain client sends one.
	traits   trait
	subject  func() client.Object
	write    func(context.Context, *writing) error
}

type trait int

const (
	usesUp      trait = 1 << iota // Each write needs a new object.
	findsNone                     // The object does not exist.
	stampsNone                    // The write leaves the stamp as it is.
	fails                         // The plain client gets an error too.
	hasVersion                    // The write requires the version that was read.
	isNotFenced                   // A former leader may send it.
	readsBack                     // The first write of a term ends with a read.
)

func (v verb) is(t trait) bool { return v.traits&t != 0 }

const changesNothing = usesUp | stampsNone

// verbs are all ways to write. docs/fencing.md#requests-and-permissions has their numbers of requests.
var verbs = []verb{
	{"Create", [2]int{1, 1}, findsNone, aDeployment, func(ctx context.Context, w *writing) error { return w.Create(ctx, w.obj) }},
	{"Create as a dry run", [2]int{1, 1}, findsNone, aDeployment, func(ctx context.Context, w *writing) error {
		return w.Create(ctx, w.obj, client.DryRunAll)
	}},

	{"Update", [2]int{1, 1}, hasVersion, aDeployment, updateLabel},
	{"Update of an unstructured object", [2]int{1, 1}, hasVersion, aWidget, updateLabel},
	{"Update of all annotations", [2]int{1, 1}, hasVersion, aDeployment, func(ctx context.Context, w *writing) error {
		w.obj.SetAnnotations(map[string]string{w.value(): "set"})
		return w.Update(ctx, w.obj)
	}},
	{"Update as a dry run", [2]int{1, 1}, changesNothing | hasVersion, aDeployment, func(ctx context.Context, w *writing) error {
		return w.Update(ctx, w.labelled(), client.DryRunAll)
	}},
	{"Update without a version", [2]int{3, 3}, 0, aDeployment, updateAtVersion("")},
	{"Update of a custom resource without a version", [2]int{3, 3}, changesNothing | fails, aWidget, updateAtVersion("")},
	{"Update of an outdated version", [2]int{1, 1}, changesNothing | fails, aDeployment, updateAtVersion("1")},

	{"Update with a number as an annotation", [2]int{0, 0}, changesNothing | fails, aWidget, func(ctx context.Context, w *writing) error {
		return w.Update(ctx, w.withNumberAsAnnotation())
	}},
	{"Create with a number as an annotation", [2]int{0, 0}, findsNone | fails, aWidget, func(ctx context.Context, w *writing) error {
		return w.Create(ctx, w.withNumberAsAnnotation())
	}},

	{"merge patch", [2]int{1, 1}, 0, aDeployment, patchLabel},
	{"merge patch of an unstructured object", [2]int{1, 1}, 0, aWidget, patchLabel},
	{"merge patch of a missing object", [2]int{2, 2}, findsNone | fails, aDeployment, patchLabel},
	{"merge patch without a read", [2]int{2, 2}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		w.obj = &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: w.obj.GetNamespace(), Name: w.obj.GetName()}}
		return patchLabel(ctx, w)
	}},
	{"merge patch of metadata only", [2]int{1, 1}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		kind := metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}
		w.obj = &metav1.PartialObjectMetadata{TypeMeta: kind, ObjectMeta: w.deployment().ObjectMeta}
		return patchLabel(ctx, w)
	}},
	{"merge patch with a lock", [2]int{1, 1}, hasVersion, aDeployment, func(ctx context.Context, w *writing) error {
		patch := client.MergeFromWithOptions(w.copy(), client.MergeFromWithOptimisticLock{})
		return w.Patch(ctx, w.labelled(), patch)
	}},
	{"merge patch of the whole object", [2]int{1, 1}, hasVersion, aDeployment, func(ctx context.Context, w *writing) error {
		return w.Patch(ctx, w.labelled(), client.Merge)
	}},
	{"merge patch of the last annotation", [2]int{2, 2}, usesUp, aDeployment, func(ctx context.Context, w *writing) error {
		patch := client.MergeFrom(w.copy())
		w.obj.SetAnnotations(nil)
		return w.Patch(ctx, w.obj, patch)
	}},
	{"strategic merge patch", [2]int{1, 1}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		patch := client.StrategicMergeFrom(w.deployment().DeepCopy())
		w.deployment().Spec.Template.Spec.Containers[0].Image = w.value()
		return w.Patch(ctx, w.obj, patch)
	}},

	{"JSON patch", [2]int{1, 1}, 0, aDeployment, patchJSON(`{"op":"add","path":"/metadata/labels/n","value":"$N"}`)},
	{"JSON patch of an object without annotations", [2]int{1, 1}, 0, aWidget, patchJSON(`{"op":"add","path":"/metadata/labels/n","value":"$N"}`)},
	{"JSON patch that removes a finalizer", [2]int{1, 1}, usesUp, aFinalizedDeployment, patchJSON(`{"op":"remove","path":"/metadata/finalizers/0"}`)},
	{"JSON patch that removes all annotations", [2]int{1, 1}, usesUp, aDeployment, patchJSON(`{"op":"remove","path":"/metadata/annotations"}`)},
	{"JSON patch that tests and replaces", [2]int{1, 1}, usesUp, aDeployment, patchJSON(testsVersion +
		`,{"op":"test","path":"/metadata/annotations","value":{"team":"a"}},{"op":"replace","path":"/metadata/annotations","value":{"n":"$N"}}`)},
	{"JSON patch whose test fails", [2]int{2, 2}, changesNothing | fails, aDeployment,
		patchJSON(`{"op":"test","path":"/metadata/resourceVersion","value":"1"}`)},

	{"Apply with force", [2]int{2, 2}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		return w.apply(ctx, w.configuration().WithLabels(map[string]string{"n": w.value()}), client.FieldOwner("a"), client.ForceOwnership)
	}},
	{"Apply by two field managers", [2]int{5, 2}, readsBack, aDeployment, func(ctx context.Context, w *writing) error {
		manager := fmt.Sprint("n", w.n%2)
		return w.apply(ctx, w.configuration().WithLabels(map[string]string{manager: w.value()}), client.FieldOwner(manager))
	}},
	{"Apply as a dry run", [2]int{4, 2}, changesNothing, aDeployment, func(ctx context.Context, w *writing) error {
		return w.apply(ctx, w.configuration().WithLabels(map[string]string{"n": w.value()}), client.FieldOwner("a"), client.DryRunAll)
	}},
	{"Apply to the field of another manager", [2]int{5, 3}, fails, aDeployment, func(ctx context.Context, w *writing) error {
		return w.apply(ctx, w.configuration().WithAnnotations(map[string]string{"team": "b"}), client.FieldOwner("a"))
	}},
	{"Apply of an unstructured object", [2]int{2, 2}, 0, aWidget, applyWidget()},
	{"Apply that creates", [2]int{2, 2}, findsNone, aWidget, applyWidget()},
	{"Apply that creates as a dry run", [2]int{2, 2}, findsNone, aWidget, applyWidget(client.DryRunAll)},
	{"apply patch in YAML", [2]int{1, 1}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		patch := w.patch(types.ApplyPatchType, "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  labels: {applied: '$N'}")
		return w.Patch(ctx, w.obj, patch, client.FieldOwner("a"))
	}},

	{"status Update", [2]int{2, 1}, hasVersion, aDeployment, updateStatus()},
	{"status Update of a custom resource", [2]int{2, 1}, hasVersion, aWidget, updateStatus()},
	{"status Update as a dry run", [2]int{2, 1}, changesNothing | hasVersion, aDeployment, updateStatus(client.DryRunAll)},
	{"status Update without a version", [2]int{4, 3}, 0, aDeployment, updateStatusWithoutVersion},
	{"status Update of a custom resource without a version", [2]int{4, 3}, fails, aWidget, updateStatusWithoutVersion},
	{"status patch", [2]int{2, 1}, 0, aDeployment, patchStatus},
	{"status patch of a custom resource", [2]int{2, 1}, 0, aWidget, patchStatus},
	{"status JSON patch", [2]int{2, 1}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		steps := "[" + testsVersion + `,{"op":"add","path":"/status/observedGeneration","value":$N}]`
		return w.Status().Patch(ctx, w.obj, w.patch(types.JSONPatchType, steps))
	}},
	{"status Apply", [2]int{4, 2}, readsBack, aDeployment, applyStatus},
	{"status Apply of an unstructured object", [2]int{3, 2}, 0, aWidget, func(ctx context.Context, w *writing) error {
		w.obj = w.emptyWidget()
		return w.Status().Apply(ctx, unstructuredConfiguration(w.withStatus()), client.FieldOwner("a"))
	}},

	{"scale Update", [2]int{2, 1}, 0, aDeployment, func(ctx context.Context, w *writing) error {
		scale := &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: w.n}}
		return w.SubResource("scale").Update(ctx, w.answeredBy(scale), client.WithSubResourceBody(scale))
	}},
	{"scale patch", [2]int{2, 1}, 0, aDeployment, patchScale(types.MergePatchType, `{"spec":{"replicas":$N}}`)},
	{"scale JSON patch", [2]int{2, 1}, 0, aDeployment, patchScale(types.JSONPatchType, `[{"op":"add","path":"/spec/replicas","value":$N}]`)},
	{"scale Apply", [2]int{4, 2}, readsBack, aDeployment, func(ctx context.Context, w *writing) error {
		scale := autoscalingv1apply.Scale().WithName(w.obj.GetName()).WithSpec(autoscalingv1apply.ScaleSpec().WithReplicas(w.n))
		options := client.ApplyOptions{FieldManager: "a", Force: ptr.To(true)}
		return w.SubResource("scale").Apply(ctx, w.configuration(), &client.SubResourceApplyOptions{ApplyOptions: options, SubResourceBody: scale})
	}},

	{"Delete", [2]int{2, 1}, usesUp, aDeployment, deleteWith()},
	{"Delete with a finalizer", [2]int{2, 1}, usesUp, aFinalizedDeployment, deleteWith()},
	{"Delete as a dry run", [2]int{2, 1}, changesNothing, aDeployment, deleteWith(client.DryRunAll)},
	{"Delete of a missing object", [2]int{2, 2}, findsNone | fails, aDeployment, deleteWith()},
	{"DeleteAllOf", [2]int{4, 3}, usesUp, aDeployment, func(ctx context.Context, w *writing) error {
		return w.DeleteAllOf(ctx, &appsv1.Deployment{}, client.InNamespace(w.obj.GetNamespace()), client.MatchingLabels(w.obj.GetLabels()))
	}},
	{"DeleteAllOf without a namespace", [2]int{1, 1}, changesNothing | fails, aDeployment, func(ctx context.Context, w *writing) error {
		return w.DeleteAllOf(ctx, &appsv1.Deployment{}, client.MatchingLabels(w.obj.GetLabels()))
	}},

	{"eviction", [2]int{2, 2}, usesUp, aPod, func(ctx context.Context, w *writing) error {
		return w.SubResource("eviction").Create(ctx, w.typed(), &policyv1.Eviction{})
	}},
	{"binding", [2]int{2, 2}, usesUp | stampsNone, aPod, func(ctx context.Context, w *writing) error {
		return w.SubResource("binding").Create(ctx, w.typed(), &corev1.Binding{Target: corev1.ObjectReference{Name: "node"}})
	}},
	{"Create of a Binding", [2]int{2, 2}, usesUp | stampsNone, aPod, func(ctx context.Context, w *writing) error {
		pod := metav1.ObjectMeta{Namespace: w.obj.GetNamespace(), Name: w.obj.GetName()}
		w.obj = &corev1.Binding{ObjectMeta: pod, Target: corev1.ObjectReference{Name: "node"}}
		return w.Create(ctx, w.obj)
	}},
	{"token", [2]int{1, 1}, changesNothing | isNotFenced, aServiceAccount, func(ctx context.Context, w *writing) error {
		return w.SubResource("token").Create(ctx, w.typed(), &authenticationv1.TokenRequest{})
	}},
}

const testsVersion = `{"op":"test","path":"/metadata/resourceVersion","value":"$VERSION"}`
