package fenced

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Status returns SubResource("status").
func (c *Client) Status() client.SubResourceWriter { return c.SubResource("status") }

// SubResource returns a client for a subresource. Its writes stamp the whole object first, because the API server ignores annotations in
// most subresources. So they need permission to patch the object.
func (c *Client) SubResource(name string) client.SubResourceClient {
	return &subResource{c.Client.SubResource(name), c, name}
}

// subResource repeats the stamp in each request, because some kinds store annotations together with their status.
type subResource struct {
	client.SubResourceClient
	of   *Client
	name string
}

// Get reads the subresource.
func (s *subResource) Get(ctx context.Context, obj, into client.Object, opts ...client.SubResourceGetOption) error {
	if err := s.SubResourceClient.Get(ctx, obj, into, opts...); err != nil {
		return err
	}
	s.of.receive(into)
	return nil
}

// Create fences an eviction and a binding, and leaves no stamp. A request for a token changes no object, and is sent as it is.
func (s *subResource) Create(ctx context.Context, obj, body client.Object, opts ...client.SubResourceCreateOption) error {
	var versionField []string
	switch s.name {
	case "token":
		return s.SubResourceClient.Create(ctx, obj, body, opts...)
	case "eviction":
		versionField = []string{"deleteOptions", "preconditions", "resourceVersion"}
	case "binding":
		versionField = []string{"metadata", "resourceVersion"}
	default:
		return fmt.Errorf("fenced: Create of the subresource %q cannot be fenced: call the embedded client, without a fence", s.name)
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(body.DeepCopyObject())
	if err != nil {
		return err
	}
	// An eviction with an outdated version would use up the disruption budget before it fails, so the Pod is always read.
	w := write{obj: obj, needsRead: true}
	w.version, _, _ = unstructured.NestedString(fields, versionField...)
	uidField := append(slices.Clone(versionField[:len(versionField)-1]), "uid")
	givenUID, _, _ := unstructured.NestedString(fields, uidField...)
	w.send = func(at condition) error {
		if err := unstructured.SetNestedField(fields, at.version, versionField...); err != nil {
			return err
		}
		// Kubernetes ignores the version when it evicts an unready Pod under a disruption budget. The UID at least spares a new Pod.
		if err := unstructured.SetNestedField(fields, cmp.Or(givenUID, string(at.uid), absent), uidField...); err != nil {
			return err
		}
		conditional := body.DeepCopyObject().(client.Object)
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, conditional); err != nil {
			return err
		}
		s.of.keys.set(conditional, nil) // The server copies the annotations of a binding to the Pod.
		return s.SubResourceClient.Create(ctx, obj, conditional, opts...)
	}
	return s.of.writeConditional(ctx, w)
}

// Update updates the subresource.
func (s *subResource) Update(ctx context.Context, obj client.Object, opts ...client.SubResourceUpdateOption) error {
	o := new(client.SubResourceUpdateOptions).ApplyOptions(opts)
	body := cmp.Or(o.SubResourceBody, obj)
	if _, err := annotationsOf(body); err != nil {
		return err
	}
	w := write{obj: obj, reply: body, version: body.GetResourceVersion(), dryRun: o.DryRun, stamping: patchFirst}
	if o.SubResourceBody == nil {
		w.preview = previewOf(s.of.keys, obj, func(u *unstructured.Unstructured) error {
			return s.SubResourceClient.Update(ctx, u, append(slices.Clip(opts), client.DryRunAll)...)
		})
	}
	w.send = func(at condition) error {
		if err := s.of.checkMissingVersion(w, at); err != nil {
			return err
		}
		return s.of.sendObject(body, at, func() error { return s.SubResourceClient.Update(ctx, obj, opts...) })
	}
	return s.of.writeConditional(ctx, w)
}

// Patch patches the subresource.
func (s *subResource) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption) error {
	o := new(client.SubResourcePatchOptions).ApplyOptions(opts)
	body := cmp.Or(o.SubResourceBody, obj)
	parsed, err := parsePatch(patch, body)
	if err != nil {
		return err
	}
	w := parsed.describe()
	w.obj, w.reply, w.dryRun = obj, body, o.AsPatchOptions().DryRun
	w.stamping, w.hasEpoch = patchFirst, false
	if o.SubResourceBody == nil {
		w.preview = func(at condition, u *unstructured.Unstructured) error {
			return s.SubResourceClient.Patch(ctx, u, parsed.with(at), append(slices.Clip(opts), client.DryRunAll)...)
		}
	}
	w.send = func(at condition) error {
		if err := s.SubResourceClient.Patch(ctx, obj, parsed.with(at), opts...); err != nil {
			return err
		}
		s.of.receiveReply(body, at)
		return nil
	}
	return s.of.writeConditional(ctx, w)
}

// Apply applies obj to the subresource.
func (s *subResource) Apply(ctx context.Context, obj runtime.ApplyConfiguration, opts ...client.SubResourceApplyOption) error {
	o := new(client.SubResourceApplyOptions).ApplyOpts(opts)
	given, err := metadataOf(obj)
	if err != nil {
		return err
	}
	body, err := unstructuredOf(cmp.Or(o.SubResourceBody, obj))
	if err != nil {
		return err
	}
	w := write{obj: given, version: body.GetResourceVersion(), dryRun: o.DryRun, stamping: patchFirst}
	w.reply = new(metav1.ObjectMeta)
	if o.SubResourceBody == nil {
		dryRun := *o
		dryRun.DryRun = []string{metav1.DryRunAll}
		w.preview = previewOf(s.of.keys, obj, func(u *unstructured.Unstructured) error {
			return s.SubResourceClient.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), &dryRun)
		})
	}
	w.send = func(at condition) error {
		conditional := body.DeepCopy()
		s.of.keys.set(conditional, at.stamp)
		conditional.SetResourceVersion(at.version)
		o.SubResourceBody = client.ApplyConfigurationFromUnstructured(conditional)
		if err := s.SubResourceClient.Apply(ctx, obj, o); err != nil {
			return err
		}
		return editMetadata(obj, func(reply *metav1.PartialObjectMetadata) {
			if !reply.CreationTimestamp.IsZero() { // Otherwise obj has no reply: see Client.Apply.
				w.reply.SetResourceVersion(reply.ResourceVersion)
			}
			s.of.hide(reply)
		})
	}
	return s.of.writeConditional(ctx, w)
}
