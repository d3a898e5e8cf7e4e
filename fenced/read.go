package fenced

import (
	"context"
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

// Get reads an object with the embedded client. If a cache has this client's stamp, but not yet the
// write that followed it, Get waits up to 2s for the cache.
func (c *Client) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	read := func() error { return c.Client.Get(ctx, key, obj, opts...) }
	if err := c.readPastInterim(ctx, obj, read); err != nil {
		return err
	}
	c.receive(obj)
	return nil
}

// List reads objects with the embedded client. It waits like [Client.Get], once for all objects.
func (c *Client) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	read := func() error { return c.Client.List(ctx, list, opts...) }
	if slices.Contains(opts, client.ListOption(showStamps{})) {
		return read()
	}
	if err := c.readPastInterim(ctx, list, read); err != nil {
		return err
	}
	eachObject(list, c.receive)
	return nil
}

// eachObject visits the items of list. A list without objects, such as a table, is no error.
func eachObject(list client.ObjectList, visit func(metav1.Object)) {
	_ = meta.EachListItem(list, func(item runtime.Object) error {
		if obj, ok := item.(metav1.Object); ok {
			visit(obj)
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
	c.keys.set(obj, nil)
}
