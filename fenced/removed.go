package fenced

import (
	"context"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/ndyakov/go-redlock/internal/warning"
)

// A controller that assigns all annotations of an object removes our stamp. If a write that changes nothing put the stamp back, each side
// would wake the other for ever.

// stampID says that a term has stamped an object.
type stampID struct {
	uid      types.UID
	epoch    uint64
	election string
}

func (c *Client) recordStamp(t term, uid types.UID) {
	if uid != "" {
		c.stamped.Add(stampID{uid, t.epoch, t.election}, nil)
	}
}

// preview sends the request of a write as a dry run. It gets an object that has only a kind and a name, and leaves the reply in it.
type preview func(condition, *unstructured.Unstructured) error

// previewOf returns the preview of a request whose body is a whole object or an apply configuration.
func previewOf[Body any](k keys, body Body, dryRun func(*unstructured.Unstructured) error) preview {
	return func(at condition, u *unstructured.Unstructured) error {
		data, err := json.Marshal(body)
		if err == nil {
			err = json.Unmarshal(data, &u.Object)
		}
		if err != nil {
			return err
		}
		k.set(u, at.stamp)
		u.SetResourceVersion(at.version)
		return dryRun(u)
	}
}

// skipsStamp reports whether another client has removed the stamp of this term, and w would change nothing else. The condition has the
// stored stamp.
func (c *Client) skipsStamp(ctx context.Context, t term, target *unstructured.Unstructured, w write, at condition) bool {
	if at.stamp[c.keys.epoch] != "" || w.preview == nil {
		return false
	}
	if _, wasStamped := c.stamped.Get(stampID{at.uid, t.epoch, t.election}); !wasStamped {
		return false
	}
	before, after := target.DeepCopy(), target.DeepCopy()
	if c.getStored(ctx, before) != nil {
		return false
	}
	if before.GetAnnotations()[c.keys.epoch] != "" { // A concurrent write has just stamped it.
		return false
	}
	warning.Log(warning.Never, fmt.Sprintf("another client removes the stamp of package fenced from objects of kind %s, which are then "+
		"not fenced: let it keep the annotations that begin with %s", target.GroupVersionKind().GroupKind(), c.keys.epoch))
	if w.preview(at, after) != nil {
		return false
	}
	before.SetManagedFields(nil)
	after.SetManagedFields(nil)
	return reflect.DeepEqual(before, after)
}
