package fenced

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Apply stamps obj and applies it.
func (c *Client) Apply(ctx context.Context, obj runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	given, err := metadataOf(obj)
	if err != nil {
		return err
	}
	o := new(client.ApplyOptions).ApplyOptions(opts)
	w := write{obj: given, version: given.ResourceVersion, dryRun: o.DryRun, hasEpoch: true}
	w.reply = new(metav1.ObjectMeta)
	w.stamping = stampingOfApply(ptr.Deref(o.Force, false))
	w.preview = previewOf(c.keys, obj, func(u *unstructured.Unstructured) error {
		return c.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), append(slices.Clip(opts), client.DryRunAll)...)
	})
	w.send = func(at condition) error {
		sent := given.DeepCopy()
		c.keys.set(sent, at.stamp)
		sent.ResourceVersion = at.version
		if err := setMetadata(obj, sent); err != nil {
			return err
		}
		if err := c.Client.Apply(ctx, obj, opts...); err != nil {
			return cmp.Or(setMetadata(obj, given), err)
		}
		return editMetadata(obj, func(reply *metav1.PartialObjectMetadata) {
			// controller-runtime v0.23.0 leaves no reply in a generated configuration. Our version would fail its next Apply.
			if reply.ResourceVersion == at.version && reply.CreationTimestamp.IsZero() {
				reply.ResourceVersion = given.ResourceVersion
				c.hide(reply)
				return
			}
			w.reply.SetResourceVersion(reply.ResourceVersion)
			c.receiveReply(reply, at)
		})
	}
	return c.writeConditional(ctx, w)
}

// stampingOfApply says how an apply changes the stamp. Without force, it conflicts with any other field manager of the stamp. Then a
// patch changes the stamp, and the apply repeats the same values, which is no conflict. To patch at once would add such a manager, and
// an earlier version of this package could no longer apply the object.
func stampingOfApply(isForced bool) stamping {
	if isForced {
		return noPatch
	}
	return patchAfterConflict
}

// metadataOf returns a copy of the metadata of config. Generated configurations have no common methods for it, but they all have JSON.
func metadataOf(config runtime.ApplyConfiguration) (*metav1.PartialObjectMetadata, error) {
	metadata := new(metav1.PartialObjectMetadata)
	data, err := json.Marshal(config)
	if err == nil {
		err = json.Unmarshal(data, metadata)
	}
	if err != nil {
		return nil, fmt.Errorf("fenced: reading the metadata of a %T: %w", config, err)
	}
	return metadata, nil
}

// unstructuredOf returns what the plain client sends for config. The converter of package runtime
// would also read unexported fields, and panic on some.
func unstructuredOf(config runtime.ApplyConfiguration) (*unstructured.Unstructured, error) {
	data, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	u := new(unstructured.Unstructured)
	return u, utiljson.Unmarshal(data, &u.Object) // This decoder keeps large integers.
}

// setMetadata gives config the annotations and the version of from.
func setMetadata(config runtime.ApplyConfiguration, from *metav1.PartialObjectMetadata) error {
	if obj, ok := config.(metav1.Object); ok { // It is unstructured.
		detach(obj)
		obj.SetAnnotations(from.Annotations)
		obj.SetResourceVersion(from.ResourceVersion)
		return nil
	}
	// Decoding adds to what config has, so the two fields must be empty first.
	cleared := object{"annotations": json.RawMessage(null), "resourceVersion": json.RawMessage(null)}
	filled := object{"annotations": encode(from.Annotations)}
	if from.ResourceVersion != "" {
		filled["resourceVersion"] = encode(from.ResourceVersion)
	}
	for _, metadata := range []object{cleared, filled} {
		if err := json.Unmarshal(encode(object{"metadata": encode(metadata)}), config); err != nil {
			return fmt.Errorf("fenced: stamping a %T with an epoch: %w", config, err)
		}
	}
	return nil
}

// editMetadata lets edit change the annotations and the version of config.
func editMetadata(config runtime.ApplyConfiguration, edit func(*metav1.PartialObjectMetadata)) error {
	metadata, err := metadataOf(config)
	if err != nil {
		return err
	}
	edit(metadata)
	return setMetadata(config, metadata)
}
