package kubelock

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/candidate"
)

// observation is the state of the lease at one read.
type observation struct {
	holder candidate.Holder
	record rl.LeaderElectionRecord
	raw    []byte
	ours   bool

	readAt            time.Time
	minExpiry, expiry time.Time     // The lease expires between these times unless it is renewed.
	reportedExpiry    time.Time     // raw contains this expiry, which is the same for all observations of one write.
	ttl               time.Duration // Each renewal sets this TTL.

	// readAgainIn is the time until the next poll of the Kubernetes Lease.
	readAgainIn time.Duration
}

// vacancy returns the observation of a free lease: a record as the last holder's release would leave it.
func vacancy(transitions int) *observation {
	o := &observation{record: rl.LeaderElectionRecord{LeaseDurationSeconds: 1, LeaderTransitions: transitions}}
	o.encode()
	return o
}

// heldByOther reports whether another candidate holds the lease.
func (o *observation) heldByOther() bool { return o != nil && !o.ours && o.holder.Held() }

// sameTerm reports whether both show the same acquisition.
func (o *observation) sameTerm(other *observation) bool {
	return o != nil && other != nil && o.ours == other.ours && o.holder.Held() && o.holder.SameTerm(other.holder)
}

// sameWrite reports whether the lease was not renewed between two observations of one term: their ranges for the expiry
// overlap.
func (o *observation) sameWrite(other *observation) bool {
	return o.sameTerm(other) &&
		o.minExpiry.Add(-ttlPrecision).Before(other.expiry) && other.minExpiry.Add(-ttlPrecision).Before(o.expiry)
}

// ttlPrecision is the precision of a TTL that was read: Redis counts in milliseconds, and the nodes of a majority were not
// written at the same moment.
const ttlPrecision = 10 * time.Millisecond

func (l *Lock) Get(ctx context.Context) (*rl.LeaderElectionRecord, []byte, error) {
	o, err := l.next(ctx, l.longPollSince(ctx))
	if err != nil {
		return nil, nil, err
	}
	l.mu.Lock()
	l.reported, l.reportedTo = o, ctx.Done()
	l.mu.Unlock()
	r := o.record
	return &r, o.raw, nil
}

// newObservation returns the observation of a holder. t is the current term of this candidate, or nil. The lease is ours if t
// holds it, and not because it has our identity, which an earlier process may have used.
func (l *Lock) newObservation(h candidate.Holder, t *term) *observation {
	o := &observation{holder: h, ours: t.held() && h.SameTerm(t.Holder()), ttl: cmp.Or(l.cfg.LeaseDuration, h.LeaseDuration())}
	o.record = rl.LeaderElectionRecord{
		HolderIdentity:       h.HolderIdentity,
		LeaseDurationSeconds: h.LeaseDurationSeconds,
		AcquireTime:          metav1.NewTime(h.AcquireTime),
		LeaderTransitions:    h.LeaderTransitions,
		Strategy:             coordinationv1.CoordinatedLeaseStrategy(h.Strategy),
		PreferredHolder:      h.PreferredHolder,
	}
	if !o.ours {
		o.record.HolderIdentity = l.nameOfAnother(h.HolderIdentity)
	}
	if h.LeaseDurationSeconds <= 0 { // The holder has stored no duration. With 0, client-go would try to acquire the lease all the time.
		o.record.LeaseDurationSeconds = int(min(math.Ceil(cmp.Or(l.cfg.LeaseDuration, h.TTL).Seconds()), math.MaxInt32))
	}
	return o
}

// nameOfAnother returns the identity of a holder that is not this candidate, so that client-go does not take it for its own.
func (l *Lock) nameOfAnother(identity string) string {
	if identity == l.cfg.Identity {
		return identity + ofAnotherProcess
	}
	return identity
}

const ofAnotherProcess = " (another process)"

// IsIdentity reports whether the holder in a record is the identity of a leader, and not a name that this Lock has made up.
func (l *Lock) IsIdentity(holder string) bool {
	return holder != "" && holder != candidate.UnknownHolder && holder != l.cfg.Identity+ofAnotherProcess
}

// encode sets the raw bytes. They contain the expiry because RenewTime has whole seconds only, and could not tell two renewals
// apart.
func (o *observation) encode() {
	var err error
	o.raw, err = json.Marshal(struct {
		rl.LeaderElectionRecord
		Epoch  uint64    `json:"epoch,omitempty"`
		Expiry time.Time `json:"expiry,omitzero"`
	}{o.record, o.holder.Epoch, o.reportedExpiry})
	if err != nil {
		panic(err) // Strings, numbers and times can always be encoded.
	}
}

// resource is the resource that client-go names in its errors about leases.
var resource = schema.GroupResource{Group: coordinationv1.GroupName, Resource: "leases"}
