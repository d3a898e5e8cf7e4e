package fenced

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Status returns SubResource("status").
func (c *Client) Status() client.SubResourceWriter { return c.SubResource("status") }

// SubResource returns a client for a subresource. Its writes are fenced by the epoch of the whole object, because the
// API server ignores annotations in the status of most resources.
func (c *Client) SubResource(name string) client.SubResourceClient {
	return &subResource{c.Client.SubResource(name), c}
}

type subResource struct {
	client.SubResourceClient
	of *Client
}

// Create returns an error: creating an eviction or a token does not change an object that could have an epoch.
func (s *subResource) Create(context.Context, client.Object, client.Object, ...client.SubResourceCreateOption) error {
	return errors.New("Create of a subresource cannot be fenced: call the embedded client, without a fence")
}

// Update updates the subresource if nobody has written the object since it was read or stamped.
func (s *subResource) Update(ctx context.Context, obj client.Object, opts ...client.SubResourceUpdateOption) error {
	var o client.SubResourceUpdateOptions
	o.ApplyOptions(opts)
	body := obj
	if o.SubResourceBody != nil {
		body = o.SubResourceBody
	}
	version := body.GetResourceVersion()
	err := s.of.writeConditional(ctx, obj, version, o.DryRun, func(epoch uint64, stamped string) error {
		body.SetResourceVersion(stamped)
		s.of.stamp(ctx, body, epoch) // for some resources, annotations are stored together with the status
		return s.SubResourceClient.Update(ctx, obj, opts...)
	})
	if err != nil && version == "" {
		body.SetResourceVersion("") // the next attempt accepts any stored version too
	}
	return err
}

// Patch patches the subresource. It returns an error for a JSON patch.
func (s *subResource) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption) error {
	var o client.SubResourcePatchOptions
	o.ApplyOptions(opts)
	body := obj
	if o.SubResourceBody != nil {
		body = o.SubResourceBody
	}
	if o.SubResourceBody == nil && patch.Type() != types.ApplyPatchType { // the patch must not remove the stamps
		epoch, err := s.of.Epoch(ctx)
		if err != nil {
			return err
		}
		body = obj.DeepCopyObject().(client.Object)
		s.of.stamp(ctx, body, epoch)
	}
	fields, err := fieldsOf(patch, body)
	if err != nil {
		return err
	}
	return s.of.writeConditional(ctx, obj, versionOf(fields), o.DryRun, func(_ uint64, stamped string) error {
		conditional, err := withMetadata(patch.Type(), fields, stamped, "resourceVersion")
		if err != nil {
			return err
		}
		return s.SubResourceClient.Patch(ctx, obj, conditional, opts...)
	})
}

// Apply applies obj to the subresource.
func (s *subResource) Apply(ctx context.Context, obj runtime.ApplyConfiguration, opts ...client.SubResourceApplyOption) error {
	var o client.SubResourceApplyOptions
	o.ApplyOpts(opts)
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return err
	}
	body := object
	if o.SubResourceBody != nil {
		if body, err = runtime.DefaultUnstructuredConverter.ToUnstructured(o.SubResourceBody); err != nil {
			return err
		}
	}
	target := &unstructured.Unstructured{Object: object}
	return s.of.writeConditional(ctx, target, versionOf(body), o.DryRun, func(_ uint64, stamped string) error {
		conditional := &unstructured.Unstructured{Object: runtime.DeepCopyJSON(body)}
		conditional.SetResourceVersion(stamped)
		o.SubResourceBody = client.ApplyConfigurationFromUnstructured(conditional)
		return s.SubResourceClient.Apply(ctx, obj, &o)
	})
}

// versionOf returns the resourceVersion in the fields of an object or a patch, "" if there is none.
func versionOf(fields map[string]any) string {
	version, _, _ := unstructured.NestedString(fields, "metadata", "resourceVersion")
	return version
}
