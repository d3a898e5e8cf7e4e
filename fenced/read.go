package fenced

import (
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// HidingStamps returns a client like c that hides stamps, as with [Fence.HideStamps].
func (c *Client) HidingStamps() *Client {
	hiding := *c
	hiding.hides = true
	return &hiding
}

// Get reads an object with the embedded client.
func (c *Client) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	if err := c.Client.Get(ctx, key, obj, opts...); err != nil {
		return err
	}
	c.receive(obj)
	return nil
}

// List reads objects with the embedded client.
func (c *Client) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if err := c.Client.List(ctx, list, opts...); err != nil {
		return err
	}
	if slices.Contains(opts, client.ListOption(showStamps{})) || !meta.IsListType(list) {
		return nil
	}
	return meta.EachListItem(list, func(item runtime.Object) error {
		if obj, ok := item.(metav1.Object); ok {
			c.receive(obj)
		}
		return nil
	})
}

// showStamps makes List return the stamps. As an option it also reaches a Client that another client wraps.
type showStamps struct{}

func (showStamps) ApplyToList(*client.ListOptions) {}

// receive prepares a stored object for the caller.
func (c *Client) receive(obj metav1.Object) {
	c.remember(obj)
	c.hide(obj)
}

// receiveReply is receive for the reply to a write. The reply to a dry run has the version of the condition, together with a stamp
// that this version does not have.
func (c *Client) receiveReply(obj metav1.Object, at condition) {
	switch version := obj.GetResourceVersion(); {
	case version == absent: // The dry run of a creation has no version.
		obj.SetResourceVersion("")
	case at.version != "" && at.version != version:
		c.remember(obj)
	}
	c.hide(obj)
}

func (c *Client) hide(obj metav1.Object) {
	if !c.hides || len(c.keys.pick(obj.GetAnnotations())) == 0 {
		return
	}
	if u, ok := obj.(runtime.Unstructured); ok { // With UnsafeDisableDeepCopy, the cache owns these two maps.
		content := maps.Clone(u.UnstructuredContent())
		if metadata, ok := content["metadata"].(map[string]any); ok {
			content["metadata"] = maps.Clone(metadata)
		}
		u.SetUnstructuredContent(content)
	}
	c.keys.set(obj, nil)
}
