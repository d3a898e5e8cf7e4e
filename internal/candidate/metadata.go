package candidate

import (
	"encoding/json"
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"github.com/ndyakov/go-redlock/redlock"
)

// Metadata is what a leader stores in its lease: client-go's LeaderElectionRecord with Advertised and a Rank, and without RenewTime,
// which follows from the TTL. All drivers store it, so their candidates compete for the same lease.
type Metadata struct {
	HolderIdentity       string    `json:"holderIdentity"`
	LeaseDurationSeconds int       `json:"leaseDurationSeconds"`
	AcquireTime          time.Time `json:"acquireTime"` // The time has whole seconds.
	LeaderTransitions    int       `json:"leaderTransitions"`
	Strategy             string    `json:"strategy,omitempty"`
	PreferredHolder      string    `json:"preferredHolder,omitempty"`
	Advertised           string    `json:"advertised,omitempty"`

	Rank

	// Ranked says that the holder takes part in ranking. Jobs in Go do not, and neither do processes of earlier formats.
	Ranked bool `json:"ranked,omitempty"`

	Instance Instance `json:"instance,omitzero"` // Only a holder with ProofOfDeath stores its instance.
	IsCopy   bool     `json:"copy,omitempty"`    // A Kubernetes Lease has decided the term.
}

// LeaseDuration returns the TTL of the lease after a renewal, rounded up to seconds. It is 0 for an UnknownHolder.
func (m Metadata) LeaseDuration() time.Duration {
	return time.Duration(m.LeaseDurationSeconds) * time.Second
}

func (m Metadata) encode() string {
	m.AcquireTime = m.AcquireTime.UTC()
	text, err := json.Marshal(m)
	if err != nil {
		panic(err) // Strings, numbers and times can always be encoded.
	}
	return string(text)
}

// Holder is a term as one read shows it. The zero Holder means that the lease is free.
type Holder struct {
	Metadata
	Epoch uint64
	TTL   time.Duration // The lease expires after this time unless it is renewed.
}

// UnknownHolder is the identity of a holder without Metadata, such as a plain redlock.Lock with the same key.
const UnknownHolder = "unknown"

func newHolder(m Metadata, epoch uint64, ttl time.Duration) Holder {
	m.LeaderTransitions = transitions(epoch, m.LeaderTransitions)
	return Holder{Metadata: m, Epoch: epoch, TTL: ttl}
}

// decode turns the results of redlock.Manager.Holder into a Holder.
func decode(h redlock.Holder, held bool, err error) (Holder, error) {
	if !held {
		return Holder{}, err
	}
	var m Metadata
	if json.Unmarshal([]byte(h.Metadata), &m) != nil || m.HolderIdentity == "" {
		m = Metadata{HolderIdentity: UnknownHolder}
	}
	return newHolder(m.withinBounds(), h.FencingToken, h.TTL), nil
}

// withinBounds returns m in the local time zone. A duration or a time that no candidate can have
// written counts as unknown, because it could overflow, or could not be encoded.
func (m Metadata) withinBounds() Metadata {
	if seconds := int64(m.LeaseDurationSeconds); seconds < 0 || seconds > int64(redlock.MaxExpiry/time.Second) {
		m.LeaseDurationSeconds = 0
	}
	if year := m.AcquireTime.Year(); 1 < year && year < 9999 {
		m.AcquireTime = m.AcquireTime.Local()
	} else {
		m.AcquireTime = time.Time{}
	}
	return m
}

// Held reports whether somebody has the lease.
func (h Holder) Held() bool { return h.HolderIdentity != "" }

// SameTerm reports whether both show the same acquisition.
func (h Holder) SameTerm(other Holder) bool {
	return h.HolderIdentity == other.HolderIdentity && h.Epoch == other.Epoch &&
		h.LeaderTransitions == other.LeaderTransitions && h.AcquireTime.Equal(other.AcquireTime)
}

// transitions returns the LeaderTransitions of a term: its epoch less one. Without an epoch, or with one that does not fit the 32
// bits of a Lease, it is what the candidates have counted.
func transitions(epoch uint64, counted int) int {
	if epoch == 0 || epoch > math.MaxInt32 {
		return counted
	}
	return int(epoch - 1)
}

const (
	maxAdvertised = 4 << 10
	maxNumbers    = 256 // The metadata needs up to this many bytes for durations, times, counts and the rank.
)

// CheckAdvertised returns an error that begins with field if value cannot be advertised.
func CheckAdvertised(field, value string) error {
	switch {
	case len(value) > maxAdvertised:
		return fmt.Errorf("%s is %d bytes long: at most %d bytes can be advertised", field, len(value), maxAdvertised)
	case !utf8.ValidString(value):
		return fmt.Errorf("%s is %d bytes long: it must be valid UTF-8", field, len(value))
	default:
		return nil
	}
}

func checkIdentity(identity, advertised string) error {
	switch {
	case len(Metadata{HolderIdentity: identity, Advertised: advertised}.encode()) > redlock.MaxMetadata-maxNumbers:
		return fmt.Errorf("Identity is %d bytes long: with it the metadata would exceed %d bytes", len(identity), redlock.MaxMetadata)
	case !utf8.ValidString(identity):
		return fmt.Errorf("Identity is %d bytes long: it must be valid UTF-8", len(identity))
	default:
		return nil
	}
}
