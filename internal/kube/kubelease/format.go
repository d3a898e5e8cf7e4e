package kubelease

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"strconv"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/kube/orlease"
)

const (
	// EpochAnnotation has the epoch of the latest term.
	EpochAnnotation = "redlock.ndyakov.github.io/last-epoch"

	// TermAnnotation has a termNote.
	TermAnnotation = "redlock.ndyakov.github.io/term"

	// TrialAnnotation is what a follower writes to show that it can. The next write of a leader removes it.
	TrialAnnotation = "redlock.ndyakov.github.io/trial"
)

// termNote is what a leader with OrLease adds to each write. Candidates of other kinds leave it on the Lease as it is.
type termNote struct {
	Epoch     uint64           `json:"epoch"`     // After a term that began with both stores, EpochAnnotation has another epoch.
	RenewTime metav1.MicroTime `json:"renewTime"` // The note is current only while the Lease has the same RenewTime.

	// These are the mark.
	Redis                string    `json:"redis,omitempty"`
	LeaseDurationSeconds int32     `json:"leaseDurationSeconds,omitempty"`
	Copy                 *copyNote `json:"copy,omitempty"`
}

func readNote(object *coordinationv1.Lease) (note termNote) {
	if json.Unmarshal([]byte(object.Annotations[TermAnnotation]), &note) != nil {
		return termNote{}
	}
	return note
}

// isCurrent reports whether the last write of the Lease was that of a leader with OrLease.
func (n termNote) isCurrent(object *coordinationv1.Lease) bool {
	return !n.RenewTime.IsZero() && n.RenewTime.Equal(object.Spec.RenewTime)
}

// Claim is what a candidate writes.
type Claim struct {
	Began         time.Time // Began tells two terms of the same identity apart.
	Epoch         uint64    // A write never lowers the epoch on the Lease.
	LeaseDuration time.Duration
	Instance      candidate.Instance

	IsOrLease bool
	Mark      *Mark
	Stated    time.Duration // The Lease states this duration. Zero means the LeaseDuration.
}

// Holder returns the identity that the Lease names, or "".
func Holder(object *coordinationv1.Lease) string { return ptr.Deref(object.Spec.HolderIdentity, "") }

// Epoch returns the epoch of the latest term, or 0 if the annotation is missing or no epoch.
func Epoch(object *coordinationv1.Lease) uint64 {
	epoch, err := strconv.ParseUint(object.Annotations[EpochAnnotation], 10, 63)
	if err != nil {
		return 0
	}
	return epoch
}

// Names reports whether the Lease names this candidate, in the term that began at this time.
func (c *Client) Names(object *coordinationv1.Lease, began time.Time) bool {
	return Holder(object) == c.cfg.Identity && object.Spec.AcquireTime.Equal(microTime(began))
}

// HasTerm reports whether the last write of the Lease was by a leader with OrLease, this identity and this epoch.
func (c *Client) HasTerm(object *coordinationv1.Lease, epoch uint64) bool {
	note := readNote(object)
	return epoch != 0 && note.Epoch == epoch && note.isCurrent(object) && Holder(object) == c.cfg.Identity
}

// Describe returns what a follower decides by. ownDuration is the follower's LeaseDuration.
func Describe(object *coordinationv1.Lease, ownDuration time.Duration, hasEpochs bool) orlease.Lease {
	spec, stated := object.Spec, ptr.Deref(object.Spec.LeaseDurationSeconds, 0)
	note := readNote(object)
	l := orlease.Lease{
		Version:  fmt.Sprint(spec.String(), note.Redis), // A new label is no sign of life.
		IsHeld:   Holder(object) != "",
		Epoch:    Epoch(object),
		Duration: time.Duration(stated) * time.Second,
	}
	l.LeaseDuration = max(l.Duration, ownDuration)
	switch isCurrent := note.isCurrent(object); {
	case isCurrent && note.Redis != "" && note.LeaseDurationSeconds > 0:
		l.Server, l.LeaseDuration = note.Redis, time.Duration(note.LeaseDurationSeconds)*time.Second
	case isCurrent:
	case hasEpochs:
		l.NeedsRedis = note.Epoch != Epoch(object)
	default: // Without epochs, nothing shows which kind of candidate has written the Lease.
		l.NeedsRedis = spec.AcquireTime != nil
	}
	return l
}

// held returns the Lease that replaces over, which may be nil.
func (c *Client) held(over *coordinationv1.Lease, claim Claim) *coordinationv1.Lease {
	next := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: c.cfg.Namespace, Name: c.cfg.Name}}
	transitions := int32(0)
	if over != nil {
		next = over.DeepCopy()
		transitions = ptr.Deref(over.Spec.LeaseTransitions, 0)
		if Holder(over) != c.cfg.Identity {
			transitions++
		}
	}
	if next.Labels == nil {
		next.Labels = make(map[string]string)
	}
	maps.Copy(next.Labels, c.cfg.Labels)
	delete(next.Annotations, TrialAnnotation)
	next.Spec = coordinationv1.LeaseSpec{
		HolderIdentity:       ptr.To(c.cfg.Identity),
		LeaseDurationSeconds: ptr.To(seconds(cmp.Or(claim.Stated, claim.LeaseDuration))),
		AcquireTime:          microTime(claim.Began),
		RenewTime:            microTime(time.Now()),
		LeaseTransitions:     &transitions,
	}
	if claim.Epoch > Epoch(next) {
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, EpochAnnotation, strconv.FormatUint(claim.Epoch, 10))
	}
	if claim.IsOrLease {
		addNote(next, claim)
	}
	setInstance(next, claim.Instance)
	return next
}

func addNote(object *coordinationv1.Lease, claim Claim) {
	note := termNote{Epoch: Epoch(object), RenewTime: *object.Spec.RenewTime}
	if claim.Mark != nil {
		note.setMark(*claim.Mark)
		note.LeaseDurationSeconds = seconds(claim.LeaseDuration)
	}
	annotate(object, TermAnnotation, note)
}

func annotate[Note termNote | instanceNote](object *coordinationv1.Lease, key string, note Note) {
	text, err := json.Marshal(note)
	if err != nil {
		panic(err) // Strings, numbers and times can always be encoded.
	}
	metav1.SetMetaDataAnnotation(&object.ObjectMeta, key, string(text))
}

// released returns the Lease that replaces over when its term is released.
func (c *Client) released(over *coordinationv1.Lease, claim Claim) *coordinationv1.Lease {
	claim.Mark, claim.Stated, claim.Instance = nil, time.Second, candidate.Instance{}
	next := c.held(over, claim)
	next.Spec.HolderIdentity = ptr.To("")
	return next
}

// MaxDuration is the longest duration that a Lease can state.
const MaxDuration = math.MaxInt32 * time.Second

// outageFactor is the default of MaxAPIOutage, in LeaseDurations.
const outageFactor = 8

// MaxOutage returns the duration that a marked Lease states. configured is 0 for the default.
func MaxOutage(configured, leaseDuration time.Duration) time.Duration {
	return max(leaseDuration, cmp.Or(configured, outageFactor*min(leaseDuration, MaxDuration/outageFactor)))
}

func seconds(d time.Duration) int32 { return int32(math.Ceil(min(d, MaxDuration).Seconds())) }

// microTime returns t as it is stored.
func microTime(t time.Time) *metav1.MicroTime {
	return ptr.To(metav1.NewMicroTime(t.Truncate(time.Microsecond)))
}
