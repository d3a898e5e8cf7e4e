//go:build envtest

package envtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	appsv1apply "k8s.io/client-go/applyconfigurations/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

// writing is one call of a verb.
type writing struct {
	client.Client
	obj client.Object // Before the call it is what the client has read, and afterwards what the client has handed back.
	n   int32         // The call writes this number.
}

func verbNamed(name string) verb {
	return verbs[slices.IndexFunc(verbs, func(v verb) bool { return v.name == name })]
}

// object returns the subject of v under a name, with a label that only it has.
func (v verb) object(namespace, name string) client.Object {
	obj := v.subject()
	obj.SetNamespace(namespace)
	obj.SetName(name)
	obj.SetLabels(map[string]string{"object": name})
	return obj
}

func aDeployment() client.Object {
	labels := map[string]string{"app": "d"}
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"team": "a"}},
		Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: aPod().(*corev1.Pod).Spec},
		},
	}
}

func aFinalizedDeployment() client.Object {
	d := aDeployment()
	d.SetFinalizers([]string{"redlock.example/keep"})
	return d
}

func aPod() client.Object {
	return &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "i"}}}}
}

func aWidget() client.Object {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "redlock.example/v1", "kind": "Widget"}}
}

func aServiceAccount() client.Object { return &corev1.ServiceAccount{} }

func (w *writing) value() string       { return fmt.Sprint(w.n) }
func (w *writing) copy() client.Object { return w.obj.DeepCopyObject().(client.Object) }

// typed makes the object a Go struct, for a verb that the plain client offers only for those.
func (w *writing) typed() client.Object {
	if u, ok := w.obj.(*unstructured.Unstructured); ok {
		w.obj = must.Get(w.Scheme().ConvertToVersion(u, u.GroupVersionKind().GroupVersion())).(client.Object)
	}
	return w.obj
}

func (w *writing) deployment() *appsv1.Deployment { return w.typed().(*appsv1.Deployment) }

func (w *writing) withNumberAsAnnotation() client.Object {
	_ = unstructured.SetNestedField(w.obj.(*unstructured.Unstructured).Object, int64(80), "metadata", "annotations", "port")
	return w.obj
}

func (w *writing) labelled() client.Object {
	labels := map[string]string{}
	maps.Copy(labels, w.obj.GetLabels())
	labels["n"] = w.value()
	w.obj.SetLabels(labels)
	return w.obj
}

func (w *writing) withStatus() client.Object {
	if d, ok := w.obj.(*appsv1.Deployment); ok {
		d.Status.ObservedGeneration = int64(w.n)
	} else if u := w.obj.(*unstructured.Unstructured); u.GetKind() == "Deployment" {
		u.Object["status"] = map[string]any{"observedGeneration": int64(w.n)}
	} else {
		w.obj.(*unstructured.Unstructured).Object["status"] = map[string]any{"phase": w.value()}
	}
	return w.obj
}

// answeredBy returns the object, and takes body as what the client hands back.
func (w *writing) answeredBy(body client.Object) (obj client.Object) {
	obj = w.typed()
	w.obj = body
	return obj
}

func (w *writing) patch(kind types.PatchType, text string) client.Patch {
	return client.RawPatch(kind, []byte(strings.NewReplacer("$N", w.value(), "$VERSION", w.obj.GetResourceVersion()).Replace(text)))
}

func (w *writing) configuration() *appsv1apply.DeploymentApplyConfiguration {
	return appsv1apply.Deployment(w.obj.GetName(), w.obj.GetNamespace())
}

func (w *writing) emptyWidget() client.Object {
	widget := aWidget()
	widget.SetNamespace(w.obj.GetNamespace())
	widget.SetName(w.obj.GetName())
	return widget
}

func (w *writing) apply(ctx context.Context, config runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	defer w.handBack(config)
	return w.Apply(ctx, config, opts...)
}

func (w *writing) handBack(config runtime.ApplyConfiguration) {
	w.obj = &unstructured.Unstructured{Object: must.Get(runtime.DefaultUnstructuredConverter.ToUnstructured(config))}
}

func unstructuredConfiguration(obj client.Object) runtime.ApplyConfiguration {
	return client.ApplyConfigurationFromUnstructured(obj.(*unstructured.Unstructured))
}

func updateLabel(ctx context.Context, w *writing) error { return w.Update(ctx, w.labelled()) }

func updateAtVersion(version string) func(context.Context, *writing) error {
	return func(ctx context.Context, w *writing) error {
		w.obj.SetResourceVersion(version)
		return updateLabel(ctx, w)
	}
}

func patchLabel(ctx context.Context, w *writing) error {
	patch := client.MergeFrom(w.copy())
	return w.Patch(ctx, w.labelled(), patch)
}

func patchJSON(steps string) func(context.Context, *writing) error {
	return func(ctx context.Context, w *writing) error {
		return w.Patch(ctx, w.obj, w.patch(types.JSONPatchType, "["+steps+"]"))
	}
}

func applyWidget(opts ...client.ApplyOption) func(context.Context, *writing) error {
	return func(ctx context.Context, w *writing) error {
		w.obj = w.emptyWidget()
		return w.Apply(ctx, unstructuredConfiguration(w.labelled()), append(slices.Clip(opts), client.FieldOwner("a"))...)
	}
}

func updateStatus(opts ...client.SubResourceUpdateOption) func(context.Context, *writing) error {
	return func(ctx context.Context, w *writing) error { return w.Status().Update(ctx, w.withStatus(), opts...) }
}

func updateStatusWithoutVersion(ctx context.Context, w *writing) error {
	w.obj.SetResourceVersion("")
	return updateStatus()(ctx, w)
}

func patchStatus(ctx context.Context, w *writing) error {
	patch := client.MergeFrom(w.copy())
	return w.Status().Patch(ctx, w.withStatus(), patch)
}

func applyStatus(ctx context.Context, w *writing) error {
	config := w.configuration().WithStatus(appsv1apply.DeploymentStatus().WithObservedGeneration(int64(w.n)))
	defer w.handBack(config)
	return w.Status().Apply(ctx, config, client.FieldOwner("a"))
}

func patchScale(kind types.PatchType, text string) func(context.Context, *writing) error {
	return func(ctx context.Context, w *writing) error {
		patch, scale := w.patch(kind, text), &autoscalingv1.Scale{}
		return w.SubResource("scale").Patch(ctx, w.answeredBy(scale), patch, client.WithSubResourceBody(scale))
	}
}

func deleteWith(opts ...client.DeleteOption) func(context.Context, *writing) error {
	return func(ctx context.Context, w *writing) error { return w.Delete(ctx, w.obj, opts...) }
}
