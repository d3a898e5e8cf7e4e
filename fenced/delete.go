package fenced

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Delete deletes obj. It stamps the stored object first if it may, because a finalizer or a grace period can keep the object.
func (c *Client) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	o := new(client.DeleteOptions).ApplyOptions(opts)
	return c.deleteConditional(ctx, obj, *o, func(conditional client.DeleteOptions) error {
		return c.Client.Delete(ctx, obj, &conditional)
	})
}

func (c *Client) deleteConditional(ctx context.Context, obj client.Object, o client.DeleteOptions, request func(client.DeleteOptions) error) error {
	required := ptr.Deref(o.Preconditions, metav1.Preconditions{})
	w := write{obj: obj, version: ptr.Deref(required.ResourceVersion, ""), dryRun: o.DryRun, stamping: patchFirstIfAllowed}
	w.send = func(at condition) error {
		o.Preconditions = &metav1.Preconditions{UID: required.UID, ResourceVersion: &at.version}
		return request(o)
	}
	return c.writeConditional(ctx, w)
}

// DeleteAllOf lists the objects with the embedded client, and deletes one after the other. It stops at the first error. It needs the
// rights deletecollection, list and get.
func (c *Client) DeleteAllOf(ctx context.Context, obj client.Object, opts ...client.DeleteAllOfOption) error {
	if _, err := c.Epoch(ctx); err != nil {
		return err
	}
	o := new(client.DeleteAllOfOptions).ApplyOptions(opts)
	// A list accepts what a deletion refuses, such as a missing namespace. So a dry run asks first.
	if err := c.Client.DeleteAllOf(ctx, obj, o, client.DryRunAll); err != nil {
		return err
	}
	kind, err := c.GroupVersionKindFor(obj)
	if err != nil {
		return err
	}
	list := new(unstructured.UnstructuredList)
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	if err := c.List(ctx, list, &o.ListOptions); err != nil {
		return err
	}
	for _, item := range list.Items {
		// A collection of one object needs no right to delete, which the plain client does not need either.
		name := fields.OneTermEqualSelector("metadata.name", item.GetName())
		one := client.ListOptions{Namespace: o.Namespace, LabelSelector: o.LabelSelector, FieldSelector: name}
		err := c.deleteConditional(ctx, &item, o.DeleteOptions, func(conditional client.DeleteOptions) error {
			return c.Client.DeleteAllOf(ctx, obj, &client.DeleteAllOfOptions{ListOptions: one, DeleteOptions: conditional})
		})
		if err != nil {
			return err
		}
	}
	return nil
}
