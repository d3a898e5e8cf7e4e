package fenced

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ndyakov/go-redlock/internal/backoff"
	"github.com/ndyakov/go-redlock/internal/warning"
)

const (
	// maxAttempts bounds a write that others keep overtaking, to about a minute.
	maxAttempts = 100

	// fieldOwner is the field manager of the requests that this package adds.
	fieldOwner = client.FieldOwner("go-redlock")
)

var errModified = errors.New("the object has been modified; please apply your changes to the latest version and try again")

// write describes a call that changes an object which may exist.
type write struct {
	obj     client.Object // Its annotations prove nothing, because the caller may have changed them.
	version string        // The caller requires this resourceVersion, or none if it is empty.
	dryRun  []string

	stamping  stamping
	deletes   bool
	needsRead bool // A remembered revision is not enough for this write.
	hasEpoch  bool // The request can state the epoch without knowledge of the stored object, so that the policy can check it.

	// send sends the request. The request must fail if the stored object does not have the version of the condition.
	send func(condition) error

	// reply has the version of the server's reply after send, or none if that is unknown. It is nil
	// for a request that carries no stamp: a deletion, an eviction or a binding.
	reply metav1.Object

	// preview sends the request as a dry run. It may be nil.
	preview preview
}

// stamping says whether a patch of its own stamps the object before the request of a write.
type stamping int

const (
	noPatch              stamping = iota // The request changes the stamp itself, or leaves it.
	patchFirst                           // The request cannot change the stamp.
	patchFirstIfPossible                 // The request cannot change the stamp, and is sent even if the patch fails.
	patchAfterConflict                   // The request can change the stamp unless another field manager owns it.
)

// condition is what the request of a write must be sent with.
type condition struct {
	revision                   // The request requires this revision. Only a blind write can have an empty version.
	stamp    map[string]string // The request must leave this stamp.
	judged   string            // The object had this version before the patch that stamped it.
}

// isStamped reports whether the stored object has the stamp already.
func (at condition) isStamped() bool {
	for key, value := range at.stamp {
		if stored, ok := at.annotations[key]; !ok || stored != value {
			return false
		}
	}
	return true
}

// writeConditional is the fence. It learns a revision of the object, refuses one that a later leader has written, and writes on the
// condition that the object still has that version. If a later leader writes in between, the version changes, and the next attempt
// sees that leader's stamp.
func (c *Client) writeConditional(ctx context.Context, w write) error {
	t, err := c.termOf(ctx)
	if err != nil {
		return err
	}
	target, err := c.targetOf(w.obj)
	if err != nil {
		return err
	}
	stored, isRemembered := c.recall(revisionID{w.obj.GetUID(), cmp.Or(w.version, w.obj.GetResourceVersion())})
	var tried string
	var failure error
	for attempt := 1; attempt <= maxAttempts; attempt++ {
		if attempt > 2 { // The first failure is usually that of an outdated cache, which needs no pause.
			backoff.Sleep(ctx, backoff.UpTo(10*time.Millisecond<<min(attempt-1, 7)))
		}
		if attempt > 1 || !isRemembered || w.needsRead {
			stored, err = c.read(ctx, target)
		}
		switch {
		case errors.Is(err, errUnreadable):
			return c.writeBlind(ctx, t, target, w, err)
		case err != nil:
			return err
		case failure != nil && stored.version == tried: // The failure has another cause, such as the owner of a field.
			return failure
		}
		tried, failure = c.writeAt(ctx, t, target, w, stored)
		// A JSON patch for an outdated revision can fail as invalid before the server compares the versions.
		mayBeOvertaken := apierrors.IsConflict(failure) || apierrors.IsInvalid(failure)
		if !mayBeOvertaken || w.version != "" {
			break
		}
	}
	return failure
}

// writeAt makes one attempt, and returns the version that it has required last.
func (c *Client) writeAt(ctx context.Context, t term, target *unstructured.Unstructured, w write, stored revision) (string, error) {
	if w.version != "" && w.version != stored.version && stored.version != absent {
		return stored.version, apierrors.NewConflict(resourceOf(target), target.GetName(), errModified)
	}
	next, later := c.keys.judge(stored.annotations, t)
	if later > 0 {
		return stored.version, t.refuse(ctx, target, later)
	}
	at := condition{revision: stored, stamp: c.keys.pick(stored.annotations), judged: stored.version}
	if !stored.hasCopiedStamp(target.GroupVersionKind().GroupKind()) && !c.skipsStamp(ctx, t, target, w, at) {
		at.stamp = next
	}
	if w.stamping == patchAfterConflict && !at.isStamped() {
		if err := c.sendAndRecord(ctx, t, target, w, at); !apierrors.HasStatusCause(err, metav1.CauseTypeFieldManagerConflict) {
			return at.version, err
		}
	}
	at, err := c.stampFirst(ctx, target, w, at)
	if err != nil {
		return stored.version, err
	}
	return at.version, c.sendAndRecord(ctx, t, target, w, at)
}

// sendAndRecord sends the request of w, and records what it has stored.
func (c *Client) sendAndRecord(ctx context.Context, t term, target *unstructured.Unstructured, w write, at condition) error {
	if err := w.send(at); err != nil || len(w.dryRun) > 0 {
		return err
	}
	hadStamp := len(at.stamp) > 0 && at.isStamped()
	wroteStamp := w.reply != nil && w.reply.GetResourceVersion() != at.version
	if hadStamp || wroteStamp {
		c.recordStamp(t, at.uid)
	}
	c.recordInterim(ctx, target, w, at)
	return nil
}

// stampFirst stamps the stored object if w needs that, and returns the condition for the request of w.
func (c *Client) stampFirst(ctx context.Context, target *unstructured.Unstructured, w write, at condition) (condition, error) {
	if w.stamping == noPatch || at.version == absent || at.isStamped() {
		return at, nil
	}
	stamped := target.DeepCopy()
	patch := mergePatch{kind: types.MergePatchType}.with(at)
	err := c.Client.Patch(ctx, stamped, patch, fieldOwner, &client.PatchOptions{DryRun: w.dryRun})
	switch {
	case apierrors.IsNotFound(err): // The object was deleted meanwhile, and an apply creates it again.
		at.revision = revision{version: absent}
	case err != nil && !apierrors.IsConflict(err) && w.stamping == patchFirstIfPossible:
	case err != nil:
		return at, fmt.Errorf("stamping the object with the epoch: %w", err)
	case cmp.Or(stamped.GetResourceVersion(), at.version) == at.version: // A dry run has stored nothing.
		at.stamp = c.keys.pick(at.annotations)
	default:
		c.remember(stamped)
		at.revision = revisionOf(stamped)
	}
	return at, nil
}

// writeBlind is for a client that may neither get nor patch the object. It can judge only the object that the caller has passed.
func (c *Client) writeBlind(ctx context.Context, t term, target *unstructured.Unstructured, w write, unreadable error) error {
	passed := revisionOf(w.obj)
	last := c.keys.parse(passed.annotations).lastEpoch(t.election)
	if last > t.epoch {
		return t.refuse(ctx, target, last)
	}
	if !w.hasEpoch {
		if last != t.epoch || passed.version == "" || w.needsRead {
			return unreadable
		}
		_, err := c.writeAt(ctx, t, target, w, passed)
		return err
	}
	warning.Log(warning.Never, fmt.Sprintf("only the admission policy of package fenced protects objects of kind %s, because their "+
		"epochs cannot be read: grant this client permission to get them", target.GroupVersionKind().GroupKind()))
	// The stamp has no record, because the policy would take a lower epoch with a record for a rollback.
	unrecorded := c.keys.format(stamp{t.epoch, t.election, map[string]string{}})
	err := w.send(condition{revision: revision{version: w.version}, stamp: unrecorded})
	if apierrors.IsForbidden(err) && strings.Contains(err.Error(), " is stale: ") {
		return fmt.Errorf("%w: %w", err, ErrStale)
	}
	return err
}
