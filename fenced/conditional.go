package fenced

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/backoff"
)

// writeConditional is for writes that cannot have an epoch. It calls write with a resourceVersion at which the stored object has the
// epoch of the current term. write must fail if the object has another version by then. So it fails if anybody has written the object
// in between, such as a later leader, and nobody with a lower epoch can write the object afterwards.
//
// If version is not empty, the caller requires this resourceVersion. Otherwise any version is accepted, and a conflict is retried.
func (c *Client) writeConditional(ctx context.Context, obj client.Object, version string, dryRun []string, write func(epoch uint64, version string) error) error {
	epoch, err := c.epochFor(ctx, obj)
	if err != nil {
		return err
	}
	known := obj.GetResourceVersion()
	if stored, _ := c.fence.EpochOf(obj); stored == epoch && known != "" && (version == "" || version == known) {
		if err := write(epoch, known); version != "" || !apierrors.IsConflict(err) {
			return err
		}
	}
	tried := ""
	for attempt := 1; ; attempt++ {
		stamped, err := c.stampStored(ctx, obj, epoch, version, dryRun)
		if err != nil {
			return err
		}
		// A second conflict at one version has another cause, such as a precondition.
		if err = write(epoch, stamped); version != "" || !apierrors.IsConflict(err) || stamped == tried || attempt == maxAttempts {
			return err
		}
		tried = stamped
		backoff.Sleep(ctx, backoff.UpTo(10*time.Millisecond<<min(attempt, 7)))
	}
}

// maxAttempts bounds a write that others keep overtaking, to about a minute.
const maxAttempts = 100

// stampStored sets the epoch in the stored object, and returns its new resourceVersion. If version is not empty, the stored
// object must have it. obj does not change.
func (c *Client) stampStored(ctx context.Context, obj client.Object, epoch uint64, version string, dryRun []string) (string, error) {
	fields := make(map[string]any)
	if version != "" {
		fields["metadata"] = map[string]any{"resourceVersion": version}
	}
	patch, err := c.withStamps(ctx, types.MergePatchType, fields, epoch)
	if err != nil {
		return "", err
	}
	stored := obj.DeepCopyObject().(client.Object)
	err = c.Client.Patch(ctx, stored, patch, &client.PatchOptions{DryRun: dryRun})
	return stored.GetResourceVersion(), c.explainRefusal(ctx, obj, epoch, err)
}

// Delete stamps the stored object, unless obj has the epoch already, and deletes it if nobody has written it since.
func (c *Client) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	var o client.DeleteOptions
	o.ApplyOptions(opts)
	var condition metav1.Preconditions
	if o.Preconditions != nil {
		condition = *o.Preconditions
	}
	version := ""
	if condition.ResourceVersion != nil {
		version = *condition.ResourceVersion
	}
	return c.writeConditional(ctx, obj, version, o.DryRun, func(_ uint64, version string) error {
		condition.ResourceVersion = &version
		o.Preconditions = &condition
		return c.Client.Delete(ctx, obj, &o)
	})
}

// DeleteAllOf returns an error, because the epochs of many objects cannot be compared at once. List the objects and Delete each.
func (c *Client) DeleteAllOf(context.Context, client.Object, ...client.DeleteAllOfOption) error {
	return errors.New("DeleteAllOf cannot be fenced: list the objects and delete each, or call the embedded client, without a fence")
}
