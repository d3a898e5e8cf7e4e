package fenced

import (
	"context"
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var (
	// ErrNotLeading means that this process is not the leader. No request was sent.
	ErrNotLeading = errors.New("not leading")

	// ErrStale means that a write was rejected because the object has a higher epoch. apierrors.IsForbidden also returns true for the
	// error.
	ErrStale = errors.New("the object was written under a higher epoch")
)

// Client is a controller-runtime client that writes only while this process leads, and only to objects that no later leader has
// written. The package documentation says what is fenced. A Client is safe for concurrent use if the embedded client is.
type Client struct {
	client.Client
	keys      keys
	hides     bool
	epoch     func(context.Context) (epoch uint64, leading bool)
	revisions *lru.Cache // It has the revisions that the caller got last, so that a write after a read needs no further read.
	interim   *lru.Cache // It has the revisions between a stamp and its write. See interim.go.
	stamped   *lru.Cache // It has the objects that a term has stamped. See skipsStamp.
}

// Client returns a client that writes with c. epoch returns the epoch of the current term, and whether this process leads. An
// epoch of 0 counts as not leading. Use election.EpochFrom, and pass the context of Reconcile or OnStartedLeading, or one derived
// from it, to each call.
func (f Fence) Client(c client.Client, epoch func(context.Context) (epoch uint64, leading bool)) (*Client, error) {
	switch {
	case c == nil:
		return nil, errors.New("fenced: the client is nil")
	case epoch == nil:
		return nil, errors.New("fenced: the epoch function is nil")
	}
	if err := f.check(); err != nil {
		return nil, err
	}
	return &Client{
		Client: c, keys: f.keys(), hides: f.HideStamps, epoch: epoch,
		revisions: lru.New(maxRemembered), interim: lru.New(maxRemembered), stamped: lru.New(maxRemembered),
	}, nil
}

// Epoch returns the epoch of the current term, or ErrNotLeading.
func (c *Client) Epoch(ctx context.Context) (uint64, error) {
	epoch, leading := c.epoch(ctx)
	if !leading || epoch == 0 {
		return 0, ErrNotLeading
	}
	return epoch, nil
}

// Create stamps obj and creates it. Access reviews and token reviews store nothing, and are sent unchanged.
func (c *Client) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	if _, err := annotationsOf(obj); err != nil {
		return err
	}
	switch kind, _ := c.GroupVersionKindFor(obj); {
	case kind.Group == "authorization.k8s.io" || kind.Group == "authentication.k8s.io":
		return c.Client.Create(ctx, obj, opts...)
	case kind.Group == "" && kind.Kind == "Binding":
		return c.createBinding(ctx, obj, opts)
	}
	t, err := c.termOf(ctx)
	if err != nil {
		return err
	}
	restore := saveMetadata(obj)
	c.keys.set(obj, c.keys.format(stamp{}.after(t)))
	if err := c.Client.Create(ctx, obj, opts...); err != nil {
		restore()
		return err
	}
	c.recordStamp(t, obj.GetUID())
	c.receive(obj)
	return nil
}

// createBinding fences the Pod of a Binding. The Binding gets no stamp, because the server copies its annotations to the Pod.
func (c *Client) createBinding(ctx context.Context, binding client.Object, opts []client.CreateOption) error {
	pod, err := c.targetOf(binding)
	if err != nil {
		return err
	}
	pod.SetKind("Pod")
	return c.writeConditional(ctx, write{obj: pod, version: binding.GetResourceVersion(), send: func(at condition) error {
		defer saveMetadata(binding)()
		c.keys.set(binding, nil)
		binding.SetResourceVersion(at.version)
		return c.Client.Create(ctx, binding, opts...)
	}})
}

// Update stamps obj and updates it.
func (c *Client) Update(ctx context.Context, obj client.Object, opts ...client.UpdateOption) error {
	if _, err := annotationsOf(obj); err != nil {
		return err
	}
	w := write{obj: obj, version: obj.GetResourceVersion(), dryRun: new(client.UpdateOptions).ApplyOptions(opts).DryRun, hasEpoch: true}
	w.reply = obj
	w.preview = previewOf(c.keys, obj, func(u *unstructured.Unstructured) error {
		return c.Client.Update(ctx, u, append(slices.Clip(opts), client.DryRunAll)...)
	})
	w.send = func(at condition) error {
		if err := c.checkMissingVersion(w, at); err != nil {
			return err
		}
		return c.sendObject(obj, at, func() error { return c.Client.Update(ctx, obj, opts...) })
	}
	return c.writeConditional(ctx, w)
}

// checkMissingVersion returns the error with which many kinds refuse an update without a version. Our version must not make them accept it.
func (c *Client) checkMissingVersion(w write, at condition) error {
	if w.version != "" || at.version == "" || w.preview == nil {
		return nil
	}
	target, err := c.targetOf(w.obj)
	if err != nil {
		return err
	}
	if err := w.preview(condition{stamp: at.stamp}, target); apierrors.IsInvalid(err) {
		return err
	}
	return nil
}

// sendObject calls request while obj has the version and the stamp of at. After an error, the caller can send obj again.
func (c *Client) sendObject(obj client.Object, at condition, request func() error) error {
	restore := saveMetadata(obj)
	c.keys.set(obj, at.stamp)
	obj.SetResourceVersion(at.version)
	if err := request(); err != nil {
		restore()
		if given, stamped := obj.GetResourceVersion(), at.version; given != "" && given != stamped && stamped != absent {
			detach(obj)
			obj.SetResourceVersion(stamped) // Only our stamp separates the two versions.
		}
		return err
	}
	c.receiveReply(obj, at)
	return nil
}

// Patch stamps the patch and sends it. A JSON patch fails if it replaces the annotations by a copy
// or a move from a path that does not exist.
func (c *Client) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	parsed, err := parsePatch(patch, obj)
	if err != nil {
		return err
	}
	o := new(client.PatchOptions).ApplyOptions(opts).AsPatchOptions()
	w := parsed.describe()
	w.obj, w.reply, w.dryRun = obj, obj, o.DryRun
	if patch.Type() == types.ApplyPatchType {
		w.stamping = stampingOfApply(ptr.Deref(o.Force, false))
	}
	w.preview = func(at condition, u *unstructured.Unstructured) error {
		return c.Client.Patch(ctx, u, parsed.with(at), append(slices.Clip(opts), client.DryRunAll)...)
	}
	w.send = func(at condition) error {
		if err := c.Client.Patch(ctx, obj, parsed.with(at), opts...); err != nil {
			return err
		}
		c.receiveReply(obj, at)
		return nil
	}
	return c.writeConditional(ctx, w)
}
