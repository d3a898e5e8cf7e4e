package wire

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Place says where the copy of a term is. A leader writes it on the Kubernetes Lease, and a follower's vacancy check counts only
// there. Both judge each node with Check, so a leader names a Place only while a vacancy check could pass.
type Place struct {
	// Servers are the run IDs of the leader's nodes. It is empty in a mark from before format 14.
	Servers []string

	// Quorum is on how many nodes the leader needs its copy. A vacancy check needs at least as many.
	Quorum int

	// Epoch is that of the term. Each renewal raises the counter to it, so a lower counter shows another database.
	Epoch uint64

	// ReplID is the replication ID of the only node, or Majority. Formats before 14 know a server by nothing else.
	ReplID string
}

// Majority is the Place.ReplID of Redlock.
const Majority = "majority"

// MaxSoundCounter bounds the counters that an election with OrLease believes. A higher one is damage, and would use up the epochs.
const MaxSoundCounter = 1 << 62

// ErrNoID says that a server cannot be told from others.
var ErrNoID = errors.New("the server does not tell its ID: the Redis user needs +info and the keys that end in :term and :timer, " +
	"and INFO must show run_id or master_replid")

var (
	errReplica       = errors.New("the server is a replica: give the address of the primary")
	errOtherServer   = errors.New("the leader's copy was on another server: Redis has restarted or failed over, or the addresses differ")
	errOtherDatabase = errors.New("this database has no trace of the leader's term: it was emptied, or the leader has another one")
)

// Check returns why the node that has sent r does not count, or nil if it does.
func (p Place) Check(r Report) error {
	switch {
	case r.IsReplica:
		return errReplica
	case r.RunID == "":
		return ErrNoID
	case !p.hasServer(r):
		return errOtherServer
	case r.Counter < p.Epoch:
		return errOtherDatabase
	case r.Counter > max(p.Epoch, MaxSoundCounter):
		return fmt.Errorf("the counter is %d, which is too high for an epoch: delete the election's keys that end in :epoch and :term", r.Counter)
	default:
		return nil
	}
}

func (p Place) hasServer(r Report) bool {
	if len(p.Servers) == 0 {
		return p.ReplID == Majority || p.ReplID == r.ReplID
	}
	return slices.Contains(p.Servers, r.RunID)
}

// Locate returns the Place of a copy by the latest report of each node, which is nil if the node has sent none. It returns an error if
// fewer than quorum nodes count.
func Locate(reports []*Report, quorum int, epoch uint64) (Place, error) {
	p := Place{Quorum: quorum, Epoch: epoch, ReplID: Majority}
	var obstacle error
	for _, r := range reports {
		if r == nil {
			continue
		}
		if err := (Place{Servers: []string{r.RunID}, Epoch: epoch}).Check(*r); err != nil {
			obstacle = err
			continue
		}
		p.Servers = append(p.Servers, r.RunID)
		if len(reports) == 1 {
			p.ReplID = r.ReplID
		}
	}
	if len(p.Servers) < p.Quorum {
		return Place{}, cmp.Or(obstacle, ErrNoID)
	}
	return p, nil
}

// LeaseOfRecord returns the name of the Kubernetes Lease that decides an election by the record of its lock delay, or "".
func LeaseOfRecord(record string) string {
	if before, name, _ := strings.Cut(record, ":lease:"); !strings.Contains(before, ":for") {
		return name
	}
	return ""
}
