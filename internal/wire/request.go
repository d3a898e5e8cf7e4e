package wire

import (
	"strconv"
	"time"
)

// Request is what a candidate adds to a read or an acquisition with a lock delay. None of it is part of the API of leases: see package
// hook. The zero Request adds nothing.
type Request struct {
	Rank       int64 // A higher rank is better.
	HasRank    bool
	HasYielded bool   // The candidate has left the free lease to better ones for long enough.
	Identity   string // It names a reader, which may be the successor that the lease is reserved for.

	// IsSecondary says that another store decides who leads. AddressTTL and ReplicaAcks then do not apply, a read asks no holder to step
	// down, and a lease is renewed only on the server that has granted it.
	IsSecondary bool

	// LeaseName names the Kubernetes Lease that is the other store.
	LeaseName string

	// Place makes a node that fails its Check count as one that has not answered. It may be nil.
	Place *Place

	// Copy makes an acquisition store a term that the other store has decided. It may be nil.
	Copy *CopyRequest

	// KeepsTimer makes a release leave the timer running. Package redlock sets it for a copy that may have skipped a lock delay, for as
	// long as that delay would have run: the delay may protect a leader of another cluster, or a later copy.
	KeepsTimer bool
}

// CopyRequest is the argument of copy.lua.
type CopyRequest struct {
	Epoch uint64
	Began time.Time // All copies of a term have the same time, so that they share an entry in the history.

	// IsVacancyCheck says that no term has begun yet. The caller only wants to know that the last one has ended, so a lock delay refuses it.
	IsVacancyCheck bool
}

func (r Request) rank() string {
	if !r.HasRank {
		return ""
	}
	return strconv.FormatInt(r.Rank, 10)
}

// Result is what the nodes have answered to a Request.
type Result struct {
	Better    int  // It counts the better ranks that a node knows of. An acquisition counts them only if it was refused for them.
	Reserved  bool // The lease is reserved for this candidate.
	Requested bool // The holder has been asked to release the lease.

	// ReservedForOther says that another candidate is named as the successor. Only a read sets it.
	ReservedForOther bool
}

// Ending is what a candidate adds to a release, for the history.
type Ending struct {
	Rank   int64  // The script uses it to tell whether a better candidate was the reason.
	Result string // It replaces the reason, unless it is "". It has only letters, digits and spaces.
	Effect Effect
}

// Effect is what a release does to the history.
type Effect uint8

const (
	EndEntry      Effect = iota
	DropEntry            // The term has run nothing.
	DeleteHistory        // The job is forgotten.
)

// ForgottenReason is the Entry.Reason by which end_entry in lib/history.lua knows DeleteHistory.
const ForgottenReason = "forgotten"
