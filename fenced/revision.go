package fenced

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// absent is the version of an object that does not exist. No object has it, so a write with it creates the object or fails.
	absent = "9223372036854775807"

	// maxRemembered bounds the revisions that a Client remembers. One that it has forgotten costs a read.
	maxRemembered = 4096
)

var errUnreadable = errors.New("the stored epoch cannot be read")

// revision is a stored object at one resourceVersion. It never changes.
type revision struct {
	version     string
	annotations map[string]string // A remembered revision has only those of the stamp.
	uid         types.UID

	isTerminating bool

	// isOfDeployment says that a Deployment controls the object, and has marked it as one of its ReplicaSets.
	isOfDeployment bool
}

func revisionOf(obj metav1.Object) revision {
	r := revision{version: obj.GetResourceVersion(), annotations: obj.GetAnnotations(), uid: obj.GetUID()}
	r.isTerminating = obj.GetDeletionTimestamp() != nil
	if r.annotations["deployment.kubernetes.io/desired-replicas"] != "" {
		owner := metav1.GetControllerOfNoCopy(obj)
		r.isOfDeployment = owner != nil && owner.APIVersion == "apps/v1" && owner.Kind == "Deployment"
	}
	return r
}

// hasCopiedStamp reports whether the Deployment controller copies the stamp of a Deployment to this object, and would undo any other.
func (r revision) hasCopiedStamp(kind schema.GroupKind) bool {
	return r.isOfDeployment && kind == schema.GroupKind{Group: "apps", Kind: "ReplicaSet"}
}

type revisionID struct {
	uid     types.UID
	version string
}

// remember notes an object as the server or a cache has returned it. A cache may drop annotations, so an object without a stamp proves
// nothing.
func (c *Client) remember(obj metav1.Object) {
	r := revisionOf(obj)
	if r.uid == "" || r.version == "" || r.annotations[c.keys.epoch] == "" {
		return
	}
	r.annotations = c.keys.pick(r.annotations)
	c.revisions.Add(revisionID{r.uid, r.version}, r)
}

func (c *Client) recall(id revisionID) (revision, bool) {
	remembered, _ := c.revisions.Get(id)
	r, ok := remembered.(revision)
	return r, ok
}

// read returns the present revision of target.
func (c *Client) read(ctx context.Context, target *unstructured.Unstructured) (revision, error) {
	stored := target.DeepCopy()
	err := c.getStored(ctx, stored)
	if apierrors.IsNotFound(err) {
		return revision{version: absent}, nil
	}
	if err != nil {
		return revision{}, err
	}
	c.remember(stored)
	return revisionOf(stored), nil
}

// getStored reads obj from the server, with permission either to get or to patch it.
func (c *Client) getStored(ctx context.Context, obj *unstructured.Unstructured) error {
	getErr := c.getUncached(ctx, obj)
	if !apierrors.IsForbidden(getErr) {
		return getErr
	}
	// The dry run of an empty patch tells the same.
	err := c.Client.Patch(ctx, obj, client.RawPatch(types.MergePatchType, []byte("{}")), client.DryRunAll)
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
		return fmt.Errorf("%w: grant the client permission to get the object: %w", errUnreadable, getErr)
	}
	return err
}

// getUncached reads obj from the server. Get may ask a cache, but the Get of a subresource never does, and the subresource without a
// name is the object itself.
func (c *Client) getUncached(ctx context.Context, obj *unstructured.Unstructured) error {
	err := c.Client.SubResource("").Get(ctx, obj, obj)
	if err == nil || isOfRequest(err) {
		return err
	}
	return c.Client.Get(ctx, client.ObjectKeyFromObject(obj), obj) // A fake client does not know that subresource.
}

// isOfRequest reports whether an error comes from the server or the network, and not from a cache or a fake.
func isOfRequest(err error) bool {
	return errors.As(err, new(apierrors.APIStatus)) || errors.As(err, new(*url.Error))
}

// targetOf returns an object that has only the kind, the namespace and the name of obj.
func (c *Client) targetOf(obj client.Object) (*unstructured.Unstructured, error) {
	kind, err := c.GroupVersionKindFor(obj)
	if err != nil {
		return nil, err
	}
	target := new(unstructured.Unstructured)
	target.SetGroupVersionKind(kind)
	target.SetNamespace(obj.GetNamespace())
	target.SetName(obj.GetName())
	return target, nil
}

// resourceOf names the kind of target in an error, as the API server does for a failed precondition.
func resourceOf(target *unstructured.Unstructured) schema.GroupResource {
	return schema.GroupResource{Group: target.GroupVersionKind().Group, Resource: target.GetKind()}
}
