package fenced

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// policyFile is the policy of the zero Fence.
//
//go:embed policy.yaml
var policyFile string

const (
	defaultName  = "epoch.redlock.ndyakov.github.io"
	allResources = `      - apiGroups: ["*"]
        apiVersions: ["*"]
        resources: ["*", "*/status"]
`
)

// YAML returns the ValidatingAdmissionPolicy that compares epochs, and its binding, for kubectl apply -f. Both are named after the
// Annotation: the policy for billing.example.com/epoch is epoch.billing.example.com. If Resources are set, their hash is appended. If the
// result is not a valid name, the name is "epoch-" and a hash. For the zero Fence, YAML returns this package's policy.yaml.
func (f Fence) YAML() ([]byte, error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	rules := allResources
	if len(f.Resources) > 0 {
		rules = ""
	}
	for _, r := range f.Resources {
		rule := strings.Replace(allResources, `apiGroups: ["*"]`, fmt.Sprintf("apiGroups: [%q]", r.Group), 1)
		rules += strings.Replace(rule, `["*", "*/status"]`, fmt.Sprintf("[%q, %q]", r.Resource, r.Resource+"/status"), 1)
	}
	return []byte(strings.NewReplacer(DefaultAnnotation, f.annotation(), defaultName, f.policyName(), allResources, rules).Replace(policyFile)), nil
}

// policyName turns example.com/epoch into epoch.example.com. Policies for other annotations or other resources have other names:
// otherwise Install would replace the policy of another controller.
func (f Fence) policyName() string {
	prefix, label, _ := strings.Cut(f.annotation(), "/")
	name := label + "." + prefix
	id := f.annotation()
	if len(f.Resources) > 0 {
		resources := make([]string, len(f.Resources))
		for i, r := range f.Resources {
			resources[i] = r.String()
		}
		slices.Sort(resources)
		id += " " + strings.Join(slices.Compact(resources), " ")
		name += fmt.Sprintf("-%.4x", sha256.Sum256([]byte(id)))
	}
	if len(validation.IsDNS1123Label(label)) > 0 || len(validation.IsDNS1123Subdomain(name)) > 0 {
		name = fmt.Sprintf("epoch-%x", sha256.Sum256([]byte(id)))
	}
	return name
}

// Policy returns the same objects as [Fence.YAML], for example to add a namespaceSelector before you create them.
func (f Fence) Policy() (*admissionv1.ValidatingAdmissionPolicy, *admissionv1.ValidatingAdmissionPolicyBinding, error) {
	text, err := f.YAML()
	if err != nil {
		return nil, nil, err
	}
	policy, binding := new(admissionv1.ValidatingAdmissionPolicy), new(admissionv1.ValidatingAdmissionPolicyBinding)
	d := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), len(text))
	return policy, binding, errors.Join(d.Decode(policy), d.Decode(binding))
}

// Install applies the policy and its binding, with the field owner "go-redlock". It is idempotent. A policy for other Resources stays in
// force until it is deleted. The API server enforces a new policy about a second later. c needs permission to patch
// validatingadmissionpolicies and validatingadmissionpolicybindings.
func (f Fence) Install(ctx context.Context, c client.Client) error {
	text, err := f.YAML()
	if err != nil {
		return err
	}
	for d := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), len(text)); ; {
		obj := new(unstructured.Unstructured)
		err := d.Decode(obj)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		err = c.Apply(ctx, client.ApplyConfigurationFromUnstructured(obj), fieldOwner, client.ForceOwnership)
		if err != nil {
			return fmt.Errorf("installing %s %s: %w", obj.GetKind(), obj.GetName(), err)
		}
	}
}
