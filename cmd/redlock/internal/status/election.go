// Package status reads the state of elections and jobs from Redis, and shows it.
package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// Election is the state of an election in Redis. Its JSON names are part of the command's interface.
type Election struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`

	// Identity is the leader, or "" when nobody leads.
	Identity string `json:"identity"`

	// Epoch belongs to the latest term. It is 0 in an election without epochs.
	Epoch uint64 `json:"epoch"`

	Since          *time.Time     `json:"since,omitempty"`        // Since is when the term began, by the leader's clock.
	Lease          output.Seconds `json:"leaseSeconds,omitempty"` // Lease is how long the lease lasts after a renewal.
	Left           output.Seconds `json:"leftSeconds,omitempty"`  // The lease ends after Left if it is not renewed.
	RenewalsMissed int            `json:"renewalsMissed"`         // The count is an estimate: see renewalsMissed.
	Advertised     string         `json:"advertised,omitempty"`   // The leader publishes this text.
	Nodes          []leaseOnNode  `json:"nodes,omitempty"`        // Nodes is empty if there is only one node.
	LastRun        *runs.Summary  `json:"lastRun,omitempty"`      // Only a job has a last run.
	Group          *scan.Members  `json:"group,omitempty"`        // Only a group of shards has members.
	Shards         []Election     `json:"shards,omitempty"`

	// If a KubernetesLease decides, somebody may lead although Identity is "".
	KubernetesLease orlease.Lease `json:"kubernetesLease,omitzero"`

	candidate.Rank // The rank is the leader's.

	isJob        bool // The name is a job and not also an election: see job.Is.
	isRedlockRun bool // The name is a job, and redlock run holds its lease.
	isForgotten  bool // Redis has only the keys that a forgotten job leaves: see job.IsForgotten.
}

// leaseOnNode is the state of the lease on one node.
type leaseOnNode struct {
	Node     string         `json:"node"`
	State    string         `json:"state"` // State is one of the constants below.
	Identity string         `json:"identity,omitempty"`
	Epoch    uint64         `json:"epoch,omitempty"`
	Left     output.Seconds `json:"leftSeconds,omitempty"`
	Error    string         `json:"error,omitempty"`

	// SilentFor and NoticedBy say how long ago the silence was first noticed, and by which machine: see conn.NodeState.
	SilentFor output.Seconds `json:"silentForSeconds,omitempty"`
	NoticedBy string         `json:"noticedBy,omitempty"`
}

// The states of a lease on a node.
const (
	leaseHeld   = "held"   // The leader holds the lease.
	leaseOther  = "other"  // A client without a majority holds the lease.
	leaseAbsent = "absent" // The key does not exist.
	nodeSilent  = "silent" // The node does not answer.
)

// errNoElection means that the key of an election has another kind of value.
func errNoElection(key, what string) error {
	return exit.WithCode(exit.NoElection, fmt.Errorf("%s is not an election: it is %s", key, what))
}

// readHolder returns who holds the lease of an election. The error is errNoElection if its key has another type.
func readHolder(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (candidate.Holder, error) {
	h, err := candidate.Read(ctx, m, keys)
	if err != nil && strings.Contains(err.Error(), "WRONGTYPE") {
		err = errNoElection(keys.Lease, "a key of another type")
	}
	return h, err
}

// RefuseOtherType returns errNoElection if the key of an election has another type, because candidates would try forever.
func RefuseOtherType(ctx context.Context, m *redlock.Manager, keys candidate.Keys) error {
	if _, err := readHolder(ctx, m, keys); exit.Code(err) == exit.NoElection {
		return err
	}
	return nil
}

// Reader reads the state of elections, from the majority and from each node.
type Reader struct {
	*conn.Connection
	each  conn.ManagersByNode
	nodes []conn.NodeState
}

// NewReader takes over the connection, and closes it after an error. Otherwise the caller closes the Reader.
func NewReader(ctx context.Context, c *conn.Connection) (_ *Reader, err error) {
	r := &Reader{Connection: c}
	if len(c.Nodes) > 1 {
		r.nodes = c.NodeStates(ctx)
	}
	if r.each, err = conn.NewManagersByNode(c.Nodes); err != nil {
		c.Close()
		return nil, err
	}
	return r, nil
}

func (r *Reader) Close() {
	r.each.Close()
	r.Connection.Close()
}

// Read returns the status of an election. The error is errNoElection if its key holds something else.
func (r *Reader) Read(ctx context.Context, namespace, name string) (Election, error) {
	s := Election{Namespace: namespace, Name: name}
	keys, err := candidate.NewKeys(namespace, name)
	if err != nil {
		return s, exit.UsageError(err)
	}
	h, err := readHolder(ctx, r.Manager, keys)
	switch {
	case err != nil:
		return s, err
	case !h.Held():
		s.Epoch, err = keys.LastEpoch(ctx, r.Manager)
	default:
		s.fill(h)
	}
	if s.Identity == candidate.UnknownHolder {
		err = errNoElection(keys.Lease, "held by a lock")
	}
	if err == nil {
		s.LastRun, err = runs.Summarize(ctx, r.Manager, keys, h.Epoch)
	}
	if err == nil && !h.Held() && s.LastRun == nil && s.Epoch > 0 {
		if s.isForgotten, err = job.IsForgotten(ctx, r.Manager, keys); s.isForgotten {
			s.Epoch = 0
		}
	}
	s.isJob = job.Is(s.LastRun, h)
	s.isRedlockRun = s.isJob && job.IsRedlockRun(ctx, r.Manager, keys, h, s.LastRun.LastRun)
	if h.IsCopy || !h.Held() && !s.isJob {
		s.KubernetesLease = orlease.Read(ctx, r.Manager, s.name())
	}
	s.RenewalsMissed = renewalsMissed(h.LeaseDuration(), h.TTL, s.renewalPeriod(h))
	s.Nodes = r.readNodes(ctx, keys, s)
	return s, err
}

// CanStepDown is false for a job, unless redlock run is running it.
func (s Election) CanStepDown() bool { return !s.isJob || s.isRedlockRun }

// isUnknown reports whether the name has no lease on any node, no epoch, no job and no members.
func (s Election) isUnknown() bool {
	isOnMinority := slices.ContainsFunc(s.Nodes, func(n leaseOnNode) bool { return n.State == leaseOther })
	return s.Identity == "" && !isOnMinority && s.Epoch == 0 && s.LastRun == nil && s.Group == nil && !s.KubernetesLease.Decides()
}

// UnknownNameLine returns the line for a name that Redis does not know.
func UnknownNameLine(namespace, name string) string {
	return output.Line(fmt.Sprintf("No election or job %q is known in the namespace %q: redlock status -A lists all.", name, namespace))
}

// fill sets the fields that the leader has stored with its lease.
func (s *Election) fill(h candidate.Holder) {
	s.Identity, s.Epoch, s.Advertised, s.Rank = h.HolderIdentity, h.Epoch, h.Advertised, h.Rank
	s.Lease, s.Left = output.Seconds(h.LeaseDuration()), output.Seconds(h.TTL)
	if since := h.AcquireTime; !since.IsZero() {
		s.Since = &since
	}
}

// renewalPeriod estimates how often h renews the lease, if its durations have the default proportions. It is 0 for never.
func (s Election) renewalPeriod(h candidate.Holder) time.Duration {
	switch {
	case s.isJob && !s.LastRun.IsRunning: // The lease may outlast a run because of MinHold.
		return 0
	case s.isJob && !s.isRedlockRun:
		return h.LeaseDuration() / 3
	default:
		return candidate.ProportionalRetryPeriod(h.LeaseDuration())
	}
}

// renewalsMissed returns how many renewals are overdue.
func renewalsMissed(lease, left, period time.Duration) int {
	if period <= 0 {
		return 0
	}
	return max(0, int((lease-left-period/4)/period))
}

func (r *Reader) readNodes(ctx context.Context, keys candidate.Keys, s Election) []leaseOnNode {
	nodes := make([]leaseOnNode, len(r.each))
	var group sync.WaitGroup
	for i, m := range r.each {
		state := r.nodes[i]
		if state.Error != nil {
			nodes[i] = silent(state, state.Error)
			continue
		}
		group.Go(func() {
			h, err := candidate.Read(ctx, m, keys)
			switch n := &nodes[i]; {
			case err != nil:
				*n = silent(state, err)
			case !h.Held():
				*n = leaseOnNode{Node: state.Node, State: leaseAbsent}
			default:
				*n = leaseOnNode{Node: state.Node, State: leaseHeld, Identity: h.HolderIdentity, Epoch: h.Epoch, Left: output.Seconds(h.TTL)}
				if h.HolderIdentity != s.Identity || h.Epoch != s.Epoch {
					n.State = leaseOther
				}
			}
		})
	}
	group.Wait()
	return nodes
}

func silent(s conn.NodeState, err error) leaseOnNode {
	return leaseOnNode{
		Node: s.Node, State: nodeSilent, Error: output.OneLine(err.Error()),
		SilentFor: output.Seconds(s.SilentFor), NoticedBy: s.NoticedBy,
	}
}
