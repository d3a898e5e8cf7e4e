package fenced

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
	if err := c.refresh(ctx, obj); err != nil {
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
	var existing []runtime.Object
	err := meta.EachListItem(list, func(item runtime.Object) error {
		if obj, ok := item.(client.Object); ok {
			if err := c.refresh(ctx, obj); err != nil {
				return client.IgnoreNotFound(err)
			}
			c.receive(obj)
		}
		existing = append(existing, item)
		return nil
	})
	if err != nil || len(existing) == meta.LenList(list) {
		return err
	}
	return meta.SetList(list, existing)
}

// refresh reads obj from the server if it has our stamp, but perhaps not the write that followed. The stamp's patch starts a Reconcile,
// which would otherwise repeat its work. If the server does not answer, obj stays as the cache has it.
func (c *Client) refresh(ctx context.Context, obj client.Object) error {
	id := revisionID{obj.GetUID(), obj.GetResourceVersion()}
	if _, isInterim := c.interim.Get(id); !isInterim {
		return nil
	}
	stored, err := c.targetOf(obj)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
		err = c.getUncached(ctx, stored)
	}
	switch {
	case apierrors.IsNotFound(err):
		return err
	case err != nil || stored.GetResourceVersion() == id.version: // Another read would not help.
		c.interim.Remove(id)
		return nil
	}
	if u, ok := obj.(runtime.Unstructured); ok {
		u.SetUnstructuredContent(stored.Object)
		return nil
	}
	return runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, obj)
}

// refreshTimeout is short, because the caller expects an answer from a cache.
const refreshTimeout = 2 * time.Second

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
