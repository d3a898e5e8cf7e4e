package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// electionStatus is the state of an election in Redis. Its JSON names are part of the command's interface.
type electionStatus struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`

	// Identity is the leader, or "" when nobody leads.
	Identity string `json:"identity"`

	// Epoch belongs to the latest term. It is 0 in an election without epochs.
	Epoch uint64 `json:"epoch"`

	Since          *time.Time       `json:"since,omitempty"`        // Since is when the term began, by the leader's clock.
	Lease          seconds          `json:"leaseSeconds,omitempty"` // Lease is how long the lease lasts after a renewal.
	Left           seconds          `json:"leftSeconds,omitempty"`  // The lease ends after Left if it is not renewed.
	RenewalsMissed int              `json:"renewalsMissed"`         // The count is an estimate: see renewalsMissed.
	Advertised     string           `json:"advertised,omitempty"`   // The leader publishes this text.
	Nodes          []leaseOnNode    `json:"nodes,omitempty"`        // Nodes is empty if there is only one node.
	LastRun        *runs.Summary    `json:"lastRun,omitempty"`      // Only a job has a last run.
	Group          *scan.Members    `json:"group,omitempty"`        // Only a group of shards has members.
	Shards         []electionStatus `json:"shards,omitempty"`

	// If a KubernetesLease decides, somebody may lead although Identity is "".
	KubernetesLease orlease.Lease `json:"kubernetesLease,omitzero"`

	candidate.Rank // The rank is the leader's.

	isJob       bool // The name is a job and not also an election: see job.Is.
	isForgotten bool // Redis has only the keys that a forgotten job leaves: see job.IsForgotten.
}

// leaseOnNode is the state of the lease on one node.
type leaseOnNode struct {
	Node     string  `json:"node"`
	State    string  `json:"state"` // State is one of the constants below.
	Identity string  `json:"identity,omitempty"`
	Epoch    uint64  `json:"epoch,omitempty"`
	Left     seconds `json:"leftSeconds,omitempty"`
	Error    string  `json:"error,omitempty"`

	// SilentFor and NoticedBy say how long ago the silence was first noticed, and by which machine: see conn.NodeState.
	SilentFor seconds `json:"silentForSeconds,omitempty"`
	NoticedBy string  `json:"noticedBy,omitempty"`
}

// The states of a lease on a node.
const (
	leaseHeld   = "held"   // The leader holds the lease.
	leaseOther  = "other"  // A client without a majority holds the lease.
	leaseAbsent = "absent" // The key does not exist.
	nodeSilent  = "silent" // The node does not answer.
)

// seconds is a duration that is shown in seconds.
type seconds time.Duration

func (s seconds) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "%.3f", time.Duration(s).Seconds()), nil
}

func (s seconds) String() string { return time.Duration(s).Round(100 * time.Millisecond).String() }

// errNoElection means that the key of an election has another kind of value.
func errNoElection(key, what string) error {
	return exitError{fmt.Errorf("%s is not an election: it is %s", key, what), exitNoElection}
}

// readHolder returns who holds the lease of an election. The error is errNoElection if its key has another type.
func readHolder(ctx context.Context, m *redlock.Manager, keys candidate.Keys) (candidate.Holder, error) {
	h, err := candidate.Read(ctx, m, keys)
	if err != nil && strings.Contains(err.Error(), "WRONGTYPE") {
		err = errNoElection(keys.Lease, "a key of another type")
	}
	return h, err
}

// refuseOtherType returns errNoElection if the key of an election has another type, because candidates would try forever.
func refuseOtherType(ctx context.Context, m *redlock.Manager, keys candidate.Keys) error {
	if _, err := readHolder(ctx, m, keys); exitCode(err) == exitNoElection {
		return err
	}
	return nil
}

// reader reads the state of elections, from the majority and from each node.
type reader struct {
	*conn.Connection
	each  conn.ManagersByNode
	nodes []conn.NodeState
}

// openReader connects to Redis. The caller closes the reader.
func (g *globals) openReader(ctx context.Context) (*reader, error) {
	c, err := g.open(ctx)
	if err != nil {
		return nil, err
	}
	r := &reader{Connection: c}
	if len(c.Nodes) > 1 {
		r.nodes = c.NodeStates(ctx)
	}
	if r.each, err = conn.NewManagersByNode(c.Nodes); err != nil {
		c.Close()
		return nil, err
	}
	return r, nil
}

func (r *reader) close() {
	r.each.Close()
	r.Connection.Close()
}

// read returns the status of an election. The error is errNoElection if its key holds something else.
func (r *reader) read(ctx context.Context, namespace, name string) (electionStatus, error) {
	s := electionStatus{Namespace: namespace, Name: name}
	keys, err := candidate.NewKeys(namespace, name)
	if err != nil {
		return s, usageError(err)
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
	if h.IsCopy || !h.Held() && !s.isJob {
		s.KubernetesLease = orlease.Read(ctx, r.Manager, s.name())
	}
	s.RenewalsMissed = renewalsMissed(h.LeaseDuration(), h.TTL, s.renewalPeriod(h))
	s.Nodes = r.readNodes(ctx, keys, s)
	return s, err
}

// isUnknown reports whether the name has no lease on any node, no epoch, no job and no members.
func (s electionStatus) isUnknown() bool {
	isOnMinority := slices.ContainsFunc(s.Nodes, func(n leaseOnNode) bool { return n.State == leaseOther })
	return s.Identity == "" && !isOnMinority && s.Epoch == 0 && s.LastRun == nil && s.Group == nil && !s.KubernetesLease.Decides()
}

// unknownNameLine returns the line for a name that Redis does not know.
func unknownNameLine(namespace, name string) string {
	return line(fmt.Sprintf("No election or job %q is known in the namespace %q: redlock status -A lists all.", name, namespace))
}

// fill sets the fields that the leader has stored with its lease.
func (s *electionStatus) fill(h candidate.Holder) {
	s.Identity, s.Epoch, s.Advertised, s.Rank = h.HolderIdentity, h.Epoch, h.Advertised, h.Rank
	s.Lease, s.Left = seconds(h.LeaseDuration()), seconds(h.TTL)
	if since := h.AcquireTime; !since.IsZero() {
		s.Since = &since
	}
}

// renewalPeriod estimates how often h renews the lease, if its durations have the default proportions. It is 0 for never.
func (s electionStatus) renewalPeriod(h candidate.Holder) time.Duration {
	switch {
	case s.isJob && !s.LastRun.IsRunning: // The lease may outlast a run because of MinHold.
		return 0
	case s.isJob && !isRedlockRun(h):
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

func (r *reader) readNodes(ctx context.Context, keys candidate.Keys, s electionStatus) []leaseOnNode {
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
				*n = leaseOnNode{Node: state.Node, State: leaseHeld, Identity: h.HolderIdentity, Epoch: h.Epoch, Left: seconds(h.TTL)}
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
		Node: s.Node, State: nodeSilent, Error: strings.Join(strings.Fields(err.Error()), " "),
		SilentFor: seconds(s.SilentFor), NoticedBy: s.NoticedBy,
	}
}
