package fenced

import (
	"context"
	"errors"
	"fmt"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var (
	// ErrNotLeading says that this process does not lead. Nothing was sent.
	ErrNotLeading = errors.New("not leading")

	// ErrStale says that the passed object has a higher epoch, and the error why. Nothing was sent. If only the stored
	// object has a higher epoch, the API server refuses the write, and apierrors.IsForbidden returns true for the error.
	ErrStale = errors.New("the object was written under a higher epoch")
)

// Client is a controller-runtime client that writes only while this process leads, with the epoch of its term. Reads go to the
// embedded client unchanged. The package documentation says what is fenced. A Client is safe for concurrent use if the embedded
// client is.
type Client struct {
	client.Client
	fence Fence
	hides bool
	epoch func(context.Context) (epoch uint64, leading bool)
}

// Client returns a client that writes with c. epoch returns the epoch of the current term, and whether this process leads. An
// epoch of 0 counts as not leading. Use election.EpochFrom, and pass the context of Reconcile or OnStartedLeading, or one derived
// from it, to each call.
func (f Fence) Client(c client.Client, epoch func(context.Context) (epoch uint64, leading bool)) (*Client, error) {
	switch {
	case c == nil:
		return nil, errors.New("fenced: the client is nil")
	case epoch == nil:
		return nil, errors.New("fenced: the function for the epoch is nil")
	}
	if err := f.check(); err != nil {
		return nil, err
	}
	return &Client{Client: c, fence: f, epoch: epoch}, nil
}

// Epoch returns the epoch of the current term, or ErrNotLeading.
func (c *Client) Epoch(ctx context.Context) (uint64, error) {
	epoch, leading := c.epoch(ctx)
	if !leading || epoch == 0 {
		return 0, ErrNotLeading
	}
	return epoch, nil
}

// HidingStamps returns a client whose Get leaves out the annotations of the fence. Give it to controllerutil.CreateOrUpdate or
// CreateOrPatch if your function assigns all annotations: they would otherwise see a change every time. Write its objects only with
// a fenced client, which stamps them again.
func (c *Client) HidingStamps() *Client {
	hiding := *c
	hiding.hides = true
	return &hiding
}

// Get reads an object.
func (c *Client) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	err := c.Client.Get(ctx, key, obj, opts...)
	if err != nil || !c.hides {
		return err
	}
	annotations := maps.Clone(obj.GetAnnotations())
	delete(annotations, c.fence.annotation())
	delete(annotations, c.fence.electionAnnotation())
	if len(annotations) == 0 {
		annotations = nil
	}
	obj.SetAnnotations(annotations)
	return nil
}

// Create stamps obj and creates it. A review of access or of a token is a question, and is sent as it is.
func (c *Client) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	if kind, _ := c.GroupVersionKindFor(obj); kind.Group == "authorization.k8s.io" || kind.Group == "authentication.k8s.io" {
		return c.Client.Create(ctx, obj, opts...)
	}
	return c.writeStamped(ctx, obj, func() error { return c.Client.Create(ctx, obj, opts...) })
}

// Update stamps obj and updates it.
func (c *Client) Update(ctx context.Context, obj client.Object, opts ...client.UpdateOption) error {
	return c.writeStamped(ctx, obj, func() error { return c.Client.Update(ctx, obj, opts...) })
}

// writeStamped sets the epoch of the current term in obj, and calls write. After an error it restores obj.
func (c *Client) writeStamped(ctx context.Context, obj client.Object, write func() error) error {
	epoch, err := c.epochFor(ctx, obj)
	if err != nil {
		return err
	}
	before := obj.GetAnnotations()
	c.stamp(ctx, obj, epoch)
	if err := write(); err != nil {
		obj.SetAnnotations(before)
		return c.explainRefusal(ctx, obj, epoch, err)
	}
	return nil
}

// Patch stamps the patch and sends it. A JSON patch cannot be stamped: it returns an error.
func (c *Client) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	epoch, err := c.epochFor(ctx, obj)
	if err != nil {
		return err
	}
	// Without an epoch in obj, a patch that removes the last annotation would replace all annotations with null.
	after := obj.DeepCopyObject().(client.Object)
	c.stamp(ctx, after, epoch)
	fields, err := fieldsOf(patch, after)
	if err != nil {
		return err
	}
	// The patch needs the epoch even if obj has it already: the stored object may have another one by now.
	stamped, err := c.withStamps(ctx, patch.Type(), fields, epoch)
	if err != nil {
		return err
	}
	return c.explainRefusal(ctx, obj, epoch, c.Client.Patch(ctx, obj, stamped, opts...))
}

// Apply stamps obj and applies it.
func (c *Client) Apply(ctx context.Context, obj runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	epoch, err := c.Epoch(ctx)
	if err != nil {
		return err
	}
	if object, ok := obj.(metav1.Object); ok { // unstructured
		c.stamp(ctx, object, epoch)
	} else { // generated apply configurations have no common method for annotations; JSON adds to the existing ones
		stamps, _ := json.Marshal(c.stamps(ctx, epoch))
		if err := json.Unmarshal(fmt.Appendf(nil, `{"metadata":{"annotations":%s}}`, stamps), obj); err != nil {
			return fmt.Errorf("stamping a %T with an epoch: %w", obj, err)
		}
	}
	if err = c.Client.Apply(ctx, obj, opts...); err == nil {
		return nil
	}
	fields, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	return c.explainRefusal(ctx, &unstructured.Unstructured{Object: fields}, epoch, err)
}

// fieldsOf returns the fields that the patch sets.
func fieldsOf(patch client.Patch, obj client.Object) (map[string]any, error) {
	switch patch.Type() {
	case types.MergePatchType, types.StrategicMergePatchType, types.ApplyPatchType:
	default:
		return nil, fmt.Errorf("a patch of type %s cannot include an epoch: use a merge patch", patch.Type())
	}
	data, err := patch.Data(obj)
	if err != nil {
		return nil, err
	}
	fields := make(map[string]any)
	return fields, json.Unmarshal(data, &fields)
}

// withMetadata returns a patch of fields that also sets a field of metadata.
func withMetadata(kind types.PatchType, fields map[string]any, value string, path ...string) (client.Patch, error) {
	fields = runtime.DeepCopyJSON(fields)
	if err := unstructured.SetNestedField(fields, value, append([]string{"metadata"}, path...)...); err != nil {
		return nil, err
	}
	data, err := json.Marshal(fields)
	return client.RawPatch(kind, data), err
}
