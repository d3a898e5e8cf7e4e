package fenced

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Delete deletes obj. It stamps the stored object first if it can, because a finalizer or a grace period can keep the object.
func (c *Client) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	o := new(client.DeleteOptions).ApplyOptions(opts)
	return c.deleteConditional(ctx, obj, *o, func(conditional client.DeleteOptions) error {
		return c.Client.Delete(ctx, obj, &conditional)
	})
}

func (c *Client) deleteConditional(ctx context.Context, obj client.Object, o client.DeleteOptions, request func(client.DeleteOptions) error) error {
	required := ptr.Deref(o.Preconditions, metav1.Preconditions{})
	w := write{obj: obj, version: ptr.Deref(required.ResourceVersion, ""), dryRun: o.DryRun, stamping: patchFirstIfPossible}
	w.deletes = true
	w.send = func(at condition) error {
		o.Preconditions = &metav1.Preconditions{UID: required.UID, ResourceVersion: &at.version}
		return request(o)
	}
	return c.writeConditional(ctx, w)
}

// DeleteAllOf deletes one object after the other. It stops at the first error. It needs the permissions
// deletecollection, list and get.
func (c *Client) DeleteAllOf(ctx context.Context, obj client.Object, opts ...client.DeleteAllOfOption) error {
	if _, err := c.Epoch(ctx); err != nil {
		return err
	}
	o := new(client.DeleteAllOfOptions).ApplyOptions(opts)
	// A list accepts what a deletion refuses, such as a missing namespace. So a dry run asks first.
	if err := c.Client.DeleteAllOf(ctx, obj, o, client.DryRunAll); err != nil {
		return err
	}
	kind, err := c.targetOf(obj)
	if err != nil {
		return err
	}
	selected, err := fields.ParseSelector(o.AsListOptions().FieldSelector)
	if err != nil {
		return err
	}
	all := collection{c, kind, *o, selected}
	isComplete, err := all.deleteListed(ctx)
	if err != nil || isComplete {
		return err
	}
	return all.deleteUnlisted(ctx)
}

// collection is the set of objects that a DeleteAllOf selects.
type collection struct {
	client   *Client
	kind     *unstructured.Unstructured
	options  client.DeleteAllOfOptions
	selected fields.Selector
}

// deleteListed deletes the objects that the embedded client lists. The list is incomplete if it comes from a cache, which may be filtered
// or outdated, or may refuse the selector.
func (s collection) deleteListed(ctx context.Context) (isComplete bool, _ error) {
	list := new(unstructured.UnstructuredList)
	list.SetAPIVersion(s.kind.GetAPIVersion())
	list.SetKind(s.kind.GetKind() + "List")
	hasLimit := s.options.Limit > 0 // Then only the list can select the objects.
	if err := s.client.List(ctx, list, &s.options.ListOptions); isOfRequest(err) || err != nil && hasLimit {
		return false, err
	}
	for _, item := range list.Items {
		if err := s.deleteOne(ctx, &item); err != nil {
			return false, err
		}
	}
	return list.GetResourceVersion() != "" || hasLimit, nil // Only the server gives a list a version.
}

// deleteUnlisted deletes the objects that the server still has. No call of the embedded client lists past its cache. But the dry run of a
// deletion with an impossible version fails with a conflict, which names one of the objects.
func (s collection) deleteUnlisted(ctx context.Context) error {
	impossible := client.DeleteOptions{DryRun: []string{metav1.DryRunAll}, Preconditions: &metav1.Preconditions{ResourceVersion: ptr.To(absent)}}
	var others []fields.Selector // A finalizer can keep a deleted object, so the next dry runs leave its name out.
	for {
		err := s.send(ctx, impossible, others...)
		var conflict apierrors.APIStatus
		if !apierrors.IsConflict(err) || !errors.As(err, &conflict) || conflict.Status().Details == nil {
			return err
		}
		item := s.kind.DeepCopy()
		item.SetNamespace(s.options.Namespace)
		item.SetName(conflict.Status().Details.Name)
		if err := s.deleteOne(ctx, item); err != nil {
			return err
		}
		others = append(others, fields.OneTermNotEqualSelector("metadata.name", item.GetName()))
	}
}

// deleteOne deletes a collection of one object. That needs no permission to delete, which the plain client does not need either.
func (s collection) deleteOne(ctx context.Context, item *unstructured.Unstructured) error {
	return s.client.deleteConditional(ctx, item, s.options.DeleteOptions, func(conditional client.DeleteOptions) error {
		return s.send(ctx, conditional, fields.OneTermEqualSelector("metadata.name", item.GetName()))
	})
}

// send deletes the objects of the collection that also match these selectors.
func (s collection) send(ctx context.Context, o client.DeleteOptions, also ...fields.Selector) error {
	part := client.ListOptions{
		Namespace: s.options.Namespace, LabelSelector: s.options.LabelSelector,
		FieldSelector: fields.AndSelectors(append([]fields.Selector{s.selected}, also...)...),
		Raw:           &metav1.ListOptions{LabelSelector: s.options.AsListOptions().LabelSelector},
	}
	return s.client.Client.DeleteAllOf(ctx, s.kind, &client.DeleteAllOfOptions{ListOptions: part, DeleteOptions: o})
}
