//go:build envtest

package envtest

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// In these tests, somebody else has a part in the object: a loop of the caller, a controller, or admission.

func TestManifestsCanBeWrittenAgainAndAgain(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	c := fencing(withoutPolicy, api)
	manifests := []unstructured.Unstructured{*asUnstructured(api, fencedObject(namespace, "manifest", ""))}
	for epoch := 1; epoch <= 5; epoch++ {
		for _, u := range manifests {
			must.Succeed(t, c.Apply(inEpoch(t, epoch), unstructuredConfiguration(&u), client.FieldOwner("a")))
		}
		for _, u := range manifests {
			must.Succeed(t, c.Update(inEpoch(t, epoch), &u))
		}
	}
}

func TestRemovedStampReturnsOnlyWithARealChange(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	newWidget(t, api, namespace)
	for i, name := range []string{
		"Update", "merge patch", "JSON patch", "Apply with force", "Apply of an unstructured object", "status Update", "status Apply",
		"status Update of a custom resource", "status patch of a custom resource", "status Apply of an unstructured object",
	} {
		v, c, ctx := verbNamed(name), fencing(withoutPolicy, api), inEpoch(t, 1)
		stored := v.object(namespace, fmt.Sprint("verb-", i))
		must.Succeed(t, api.Create(ctx, stored))
		write := func(n int32) {
			must.Succeed(t, v.write(ctx, &writing{c, stored.DeepCopyObject().(client.Object), n}))
			must.Succeed(t, api.Get(ctx, client.ObjectKeyFromObject(stored), stored))
		}
		write(1)
		stored.SetAnnotations(map[string]string{"team": "b"})
		must.Succeed(t, api.Update(ctx, stored))
		version := stored.GetResourceVersion()
		if write(1); stored.GetResourceVersion() != version {
			t.Errorf("%s: the same write changes the object, which wakes the other controller", name)
		}
		if write(2); stored.GetAnnotations()[withoutPolicy.Annotation] != "1" {
			t.Errorf("%s: a real change leaves no stamp", name)
		}
	}
}

// These refuse each update of a ConfigMap in one namespace: the policy with 422, and the webhook, which has no Service, with 500.
var refusalsOfUpdates = []string{`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps]}]
  validations: [{expression: "false"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s, validationActions: [Deny]}`, `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks:
  - name: missing.redlock.example
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    rules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps]}]
    clientConfig: {service: {namespace: %[1]s, name: missing}}
    sideEffects: None
    admissionReviewVersions: [v1]`,
}

func TestDeleteWorksWhereAdmissionRefusesUpdates(t *testing.T) {
	t.Parallel()
	for _, refusal := range refusalsOfUpdates {
		api, namespace := newNamespace(t)
		for _, obj := range decode(t, fmt.Appendf(nil, refusal, namespace)) {
			must.Succeed(t, api.Create(t.Context(), obj))
		}
		c, obj := fencing(withoutPolicy, api), fencedObject(namespace, "frozen", "")
		must.Succeed(t, c.Create(inEpoch(t, 2), obj))
		wait.For(t, "updates are refused", func() bool { return api.Update(t.Context(), obj, client.DryRunAll) != nil })
		checkStale(t, c.Delete(inEpoch(t, 1), obj))
		must.Succeed(t, c.Delete(inEpoch(t, 3), obj))
		if err := api.Get(t.Context(), client.ObjectKeyFromObject(obj), obj); !apierrors.IsNotFound(err) {
			t.Errorf("the object stays: %v", err)
		}
	}
}

// replacingPod creates a Pod in one phase. Before the first request with this method, the returned client lets a later leader replace it
// with a Pod that runs and is not ready.
func replacingPod(t *testing.T, api client.Client, namespace string, phase corev1.PodPhase, method string) (client.Client, *corev1.Pod) {
	create := func(epoch int, phase corev1.PodPhase) *corev1.Pod {
		pod := verb{subject: aPod}.object(namespace, "pod").(*corev1.Pod)
		checkRefused(t, fencing(withoutPolicy, api).Create(inEpoch(t, epoch), pod), "")
		pod.Status.Phase = phase
		checkRefused(t, fencing(withoutPolicy, api).Status().Update(inEpoch(t, epoch), pod), "")
		return pod
	}
	first := create(1, phase)
	replace := sync.OnceFunc(func() {
		checkRefused(t, api.Delete(t.Context(), first), "")
		create(2, corev1.PodRunning)
	})
	return fencing(withoutPolicy, tapped(api, func(r *http.Request) {
		if r.Method == method {
			replace()
		}
	})), first
}

func TestDeleteAllOfSparesASoundPodThatTakesTheName(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	c, pod := replacingPod(t, api, namespace, corev1.PodFailed, http.MethodPatch)
	must.Succeed(t, c.DeleteAllOf(inEpoch(t, 2), &corev1.Pod{}, client.InNamespace(namespace), client.MatchingFields{"status.phase": "Failed"}))
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil || pod.Status.Phase != corev1.PodRunning {
		t.Errorf("the Pod has the phase %s: %v", pod.Status.Phase, err)
	}
}

func TestEvictionUnderABudgetSparesTheSuccessorsPod(t *testing.T) {
	t.Parallel()
	api, namespace := newNamespace(t)
	always := policyv1.AlwaysAllow
	must.Succeed(t, api.Create(t.Context(), &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "all"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}, UnhealthyPodEvictionPolicy: &always},
	}))
	c, pod := replacingPod(t, api, namespace, corev1.PodRunning, http.MethodPost)
	checkStale(t, c.SubResource("eviction").Create(inEpoch(t, 1), pod, &policyv1.Eviction{}))
	must.Succeed(t, api.Get(t.Context(), client.ObjectKeyFromObject(pod), pod))
}
