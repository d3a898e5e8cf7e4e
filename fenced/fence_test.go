package fenced

import (
	"context"
	"maps"
	"math"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// The suite test/envtest has the tests with an API server: of the client, of the policy, and of Floor.

func configMap(epoch string) *corev1.ConfigMap {
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "cm"}}
	if epoch != "" {
		cm.Annotations = map[string]string{DefaultAnnotation: epoch}
	}
	return cm
}

func TestEpochOfReadsAnyUint64AndNothingElse(t *testing.T) {
	var f Fence
	for annotation, want := range map[string]uint64{"": 0, "7": 7, "18446744073709551615": math.MaxUint64} {
		if got, err := f.EpochOf(configMap(annotation)); got != want || err != nil {
			t.Errorf("%q: %d (%v), want %d", annotation, got, err, want)
		}
	}
	for _, annotation := range []string{"x", "-1", "1.5", " 1", "18446744073709551616"} {
		if _, err := f.EpochOf(configMap(annotation)); err == nil || !strings.Contains(err.Error(), `"`+annotation+`"`) {
			t.Errorf("epoch %q: the error is %v", annotation, err)
		}
	}
}

// A patch that removes all annotations sets them to null, where no epoch fits in.
func TestPatchCanRemoveAllOtherAnnotations(t *testing.T) {
	plain, stamped := configMap(""), configMap("4")
	plain.Annotations = map[string]string{"a": "b"}
	for name, c := range map[string]struct {
		stored *corev1.ConfigMap
		patch  client.Patch
	}{
		"merge":                          {plain, client.MergeFrom(plain)},
		"merge, with an epoch":           {stamped, client.MergeFrom(stamped)},
		"strategic merge":                {plain, client.StrategicMergeFrom(plain)},
		"strategic merge, with an epoch": {stamped, client.StrategicMergeFrom(stamped)},
	} {
		api, err := Fence{}.Client(fake.NewClientBuilder().WithObjects(c.stored).Build(),
			func(context.Context) (uint64, bool) { return 5, true })
		if err != nil {
			t.Fatal(err)
		}
		obj := c.stored.DeepCopy()
		obj.Annotations = nil
		err = api.Patch(t.Context(), obj, c.patch)
		if want := stampOf("5", "", `{"":"5"}`); err != nil || !maps.Equal(obj.Annotations, want) {
			t.Errorf("%s: the annotations are %v (%v), want %v", name, obj.Annotations, err, want)
		}
	}
}

func TestYAMLOfTheZeroFenceIsTheFile(t *testing.T) {
	text, err := Fence{}.YAML()
	if err != nil || string(text) != policyFile {
		t.Errorf("it differs from policy.yaml (%v):\n%s", err, text)
	}
}

func TestPolicyIsForTheAnnotationAndTheResources(t *testing.T) {
	f := Fence{
		Annotation: "billing.example.com/epoch",
		Resources:  []schema.GroupResource{{Resource: "configmaps"}, {Group: "apps", Resource: "deployments"}},
	}
	policy, binding, err := f.Policy()
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(policy.Name, "epoch.billing.example.com-") || binding.Name != policy.Name || binding.Spec.PolicyName != policy.Name {
		t.Errorf("the policy is %s, and the binding %s is of %s", policy.Name, binding.Name, binding.Spec.PolicyName)
	}
	rules := policy.Spec.MatchConstraints.ResourceRules
	if len(rules) != 2 || rules[0].APIGroups[0] != "" || rules[0].Resources[0] != "configmaps" ||
		rules[1].APIGroups[0] != "apps" || rules[1].Resources[0] != "deployments" || len(rules[1].Operations) != 2 {
		t.Errorf("the rules are %v", rules)
	}
	for _, v := range policy.Spec.Variables[:2] {
		if !strings.Contains(v.Expression, "[?'billing.example.com/epoch']") {
			t.Errorf("variable %s is %s", v.Name, v.Expression)
		}
	}
	text, err := f.YAML()
	if err != nil || strings.Contains(string(text), "ndyakov") {
		t.Errorf("the default annotation is left in (%v):\n%s", err, text)
	}
}

// Otherwise Install would replace the policy of another controller.
func TestEveryFenceHasItsOwnPolicy(t *testing.T) {
	names := make(map[string]Fence)
	for _, annotation := range []string{
		"", "billing.example.com/epoch", "example.com/epoch.billing", "example.com/epoch", "example.com/Epoch", "epoch.example.com", "epoch",
		"example.com/last_epoch", strings.Repeat("example.", 31) + "com/epoch",
	} {
		for _, resources := range [][]schema.GroupResource{
			nil, {{Resource: "configmaps"}}, {{Resource: "secrets"}}, {{Resource: "configmaps"}, {Resource: "secrets"}},
		} {
			f := Fence{Annotation: annotation, Resources: resources}
			policy, _, err := f.Policy()
			if err != nil {
				t.Fatal(err)
			}
			if other, taken := names[policy.Name]; taken {
				t.Errorf("the policies of %v and %v are both named %s", other, f, policy.Name)
			}
			if faults := validation.IsDNS1123Subdomain(policy.Name); len(faults) > 0 {
				t.Errorf("the policy of %v is named %s: %q", f, policy.Name, faults)
			}
			names[policy.Name] = f
		}
	}
}

func TestOrderOfResourcesDoesNotMatter(t *testing.T) {
	a, b := schema.GroupResource{Resource: "configmaps"}, schema.GroupResource{Resource: "secrets"}
	if one, other := (Fence{Resources: []schema.GroupResource{a, b}}), (Fence{Resources: []schema.GroupResource{b, a}}); one.policyName() != other.policyName() {
		t.Errorf("%s and %s", one.policyName(), other.policyName())
	}
}

func TestBadFenceIsReportedByField(t *testing.T) {
	for want, f := range map[string]Fence{
		`Annotation is "it's"`:                {Annotation: "it's"},
		`group "apps", resource "*"`:          {Resources: []schema.GroupResource{{Group: "apps", Resource: "*"}}},
		`group "a b", resource "deployments"`: {Resources: []schema.GroupResource{{Group: "a b", Resource: "deployments"}}},
		`group "", resource ""`:               {Resources: []schema.GroupResource{{}}},
	} {
		if _, err := f.YAML(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: the error is %v, want %s", f, err, want)
		}
	}
	if _, err := (Fence{}).Client(nil, nil); err == nil {
		t.Error("a client over nil was made")
	}
}
