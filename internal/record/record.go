// Package record defines how an election is stored in Redis: the keys, and the record in the metadata of the lease. The
// packages resourcelock and election share it, so that their candidates compete for the same lease.
package record

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"
	"unicode/utf8"

	v1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	rl "k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/ndyakov/go-redlock/internal/names"
	"github.com/ndyakov/go-redlock/redlock"
)

// Keys are the Redis keys of one election.
type Keys = names.Keys

// NewKeys returns the keys of the election namespace/name.
var NewKeys = names.NewKeys

// stored is client-go's LeaderElectionRecord without RenewTime, which is derived from the TTL.
type stored struct {
	HolderIdentity       string                      `json:"holderIdentity"`
	LeaseDurationSeconds int                         `json:"leaseDurationSeconds"`
	AcquireTime          metav1.Time                 `json:"acquireTime"`
	LeaderTransitions    int                         `json:"leaderTransitions"`
	Strategy             v1.CoordinatedLeaseStrategy `json:"strategy,omitempty"`
	PreferredHolder      string                      `json:"preferredHolder,omitempty"`

	// Advertised is not part of client-go's record.
	Advertised string `json:"advertised,omitempty"`
}

// Encode returns the metadata for the lease of a leader with the record r that advertises a value.
func Encode(r rl.LeaderElectionRecord, advertised string) string {
	b, err := json.Marshal(stored{
		HolderIdentity:       r.HolderIdentity,
		LeaseDurationSeconds: r.LeaseDurationSeconds,
		AcquireTime:          r.AcquireTime,
		LeaderTransitions:    r.LeaderTransitions,
		Strategy:             r.Strategy,
		PreferredHolder:      r.PreferredHolder,
		Advertised:           advertised,
	})
	if err != nil {
		panic(err) // strings, numbers and times can always be encoded
	}
	return string(b)
}

// Decode returns the record of the lease that h holds. leaseDuration is the full TTL of the lease, as far as the caller
// knows it: RenewTime is derived from it and the remaining TTL.
//
// The holder of a lease without a record is UnknownHolder.
func Decode(h redlock.Holder, leaseDuration time.Duration) *rl.LeaderElectionRecord {
	var s stored
	if err := json.Unmarshal([]byte(h.Metadata), &s); err != nil || s.HolderIdentity == "" {
		s = stored{HolderIdentity: UnknownHolder, LeaseDurationSeconds: int(leaseDuration.Seconds())}
	}
	return &rl.LeaderElectionRecord{
		HolderIdentity:       s.HolderIdentity,
		LeaseDurationSeconds: s.LeaseDurationSeconds,
		AcquireTime:          s.AcquireTime,
		LeaderTransitions:    Transitions(h.FencingToken, s.LeaderTransitions),
		Strategy:             s.Strategy,
		PreferredHolder:      s.PreferredHolder,
		RenewTime:            metav1.NewTime(time.Now().Add(h.TTL - leaseDuration)),
	}
}

// Transitions returns the LeaderTransitions of a term: its epoch less one. Without an epoch, or with one that does not fit the 32
// bits of a Lease, it is what the candidates have counted.
func Transitions(epoch uint64, counted int) int {
	if epoch == 0 || epoch > math.MaxInt32 {
		return counted
	}
	return int(epoch - 1)
}

// maxAdvertised is the largest size of what a leader advertises, in bytes.
const maxAdvertised = 4 << 10

// CheckAdvertised returns what is wrong with a value to advertise, "" for nothing.
func CheckAdvertised(value string) (why string) {
	switch {
	case len(value) > maxAdvertised:
		return fmt.Sprintf("at most %d bytes can be advertised", maxAdvertised)
	case !utf8.ValidString(value):
		return "it must be valid UTF-8"
	default:
		return ""
	}
}

// maxNumbers is the room in the metadata for durations, times and counts.
const maxNumbers = 256

// CheckIdentity returns what is wrong with the identity of a candidate that advertises a value, "" for nothing.
func CheckIdentity(identity, advertised string) (why string) {
	n := len(Encode(rl.LeaderElectionRecord{HolderIdentity: identity}, advertised))
	switch {
	case n > redlock.MaxMetadata-maxNumbers:
		return fmt.Sprintf("with it the record would exceed %d bytes", redlock.MaxMetadata)
	case !utf8.ValidString(identity):
		return "it must be valid UTF-8"
	default:
		return ""
	}
}

// Advertised returns what a leader advertises, given the metadata of its lease.
func Advertised(metadata string) string {
	var s stored
	if json.Unmarshal([]byte(metadata), &s) != nil {
		return ""
	}
	return s.Advertised
}

// UnknownHolder is the identity of a holder without a record, such as a plain redlock.Lock with the same key.
const UnknownHolder = "unknown"

// DefaultIdentity returns hostname_uuid, as most users of client-go do. It is a new one at every call.
func DefaultIdentity() (string, error) {
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf(`Identity is "", and its default needs the name of the host: %w`, err)
	}
	return host + "_" + string(uuid.NewUUID()), nil
}
