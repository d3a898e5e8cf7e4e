package kubelease

import (
	"context"
	"encoding/json"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// InstanceAnnotation has an instanceNote.
const InstanceAnnotation = "redlock.ndyakov.github.io/instance"

// instanceNote is what a leader with a proof of death adds to each write. It stays on a Lease that was released after its crash.
type instanceNote struct {
	candidate.Instance
	RenewTime metav1.MicroTime `json:"renewTime"` // The note counts only while the Lease has the same RenewTime.
}

func setInstance(object *coordinationv1.Lease, i candidate.Instance) {
	if i.ID == "" {
		delete(object.Annotations, InstanceAnnotation)
		return
	}
	annotate(object, InstanceAnnotation, instanceNote{i, *object.Spec.RenewTime})
}

// Instance returns that of the last writer of the Lease, if it has published one.
func Instance(object *coordinationv1.Lease) candidate.Instance {
	var note instanceNote
	if json.Unmarshal([]byte(object.Annotations[InstanceAnnotation]), &note) != nil || !note.RenewTime.Equal(object.Spec.RenewTime) {
		return candidate.Instance{}
	}
	return note.Instance
}

// WasReleased reports whether the last leader has released the Lease itself.
func WasReleased(object *coordinationv1.Lease) bool {
	return object != nil && Holder(object) == "" && Instance(object).ID == ""
}

// ReleaseFor releases this version of the Lease, whose holder is dead. It writes what that holder would have written, and returns the
// stored Lease.
func (c *Client) ReleaseFor(ctx context.Context, object *coordinationv1.Lease, leaseDuration time.Duration) (*coordinationv1.Lease, error) {
	next := object.DeepCopy()
	next.Spec.HolderIdentity, next.Spec.LeaseDurationSeconds, next.Spec.RenewTime = ptr.To(""), ptr.To[int32](1), microTime(time.Now())
	setInstance(next, Instance(object))
	if readNote(object).isCurrent(object) {
		addNote(next, Claim{})
	}
	stored, _, err := c.write(ctx, object, next, leaseDuration)
	return stored, err
}
