// Package doctor checks whether Redis is set up to keep leases.
package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// Report is the result of all checks. Its JSON names are part of the command's interface.
type Report struct {
	Servers  []Server `json:"servers"`
	Setup    Setup    `json:"setup"`
	Findings []string `json:"findings"` // Each finding says what is wrong, and what to do about it.
	Notes    []string `json:"notes"`    // A note says what could not be checked, or what only some programs need.

	Incomplete bool `json:"-"` // At least one note says that something could not be checked.
}

// add appends the findings and the notes of a part of the checks.
func (r *Report) add(part Report) {
	r.Findings = append(r.Findings, part.Findings...)
	r.Notes = append(r.Notes, part.Notes...)
	r.Incomplete = r.Incomplete || part.Incomplete
}

// removeEntriesOf removes the findings and the notes about a node.
func (r *Report) removeEntriesOf(node string) {
	isOfNode := func(text string) bool { return strings.HasPrefix(text, node+": ") }
	r.Findings, r.Notes = slices.DeleteFunc(r.Findings, isOfNode), slices.DeleteFunc(r.Notes, isOfNode)
}

// Server is one Redis server: a node, or a primary of a node that is a Cluster.
type Server struct {
	Name string `json:"name"`

	// Median, P99 and Slowest are times of a round trip.
	Median  Milliseconds `json:"medianMilliseconds"`
	P99     Milliseconds `json:"p99Milliseconds"`
	Slowest Milliseconds `json:"slowestMilliseconds"`

	// Clock is how far the server's clock is ahead of this machine's.
	Clock Milliseconds `json:"clockMilliseconds"`
}

// Milliseconds is a duration that is shown in milliseconds.
type Milliseconds time.Duration

// MarshalJSON returns a number.
func (m Milliseconds) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "%.3f", time.Duration(m).Seconds()*1000), nil
}

func (m Milliseconds) String() string { return time.Duration(m).Round(10 * time.Microsecond).String() }

// Options say what Examine checks.
type Options struct {
	Keys       *candidate.Keys // Keys names an election whose candidates have the same Redis user. It may be nil.
	Samples    int             // The latency of each server is measured this many times.
	AddressTTL time.Duration   // The candidates run with this AddressTTL.
	OrLease    bool            // A Kubernetes Lease decides their election.
}

// Examine checks every node. It disturbs no election and leaves no key. If ctx ends first, the Report is incomplete.
func Examine(ctx context.Context, c *conn.Connection, o Options) Report {
	if len(c.Nodes) == 1 && isCluster(ctx, c.Nodes[0].Client) {
		if cluster, scheme, err := c.OpenAsCluster(ctx); err == nil {
			defer cluster.Close()
			return examineAsCluster(ctx, cluster, scheme+c.Nodes[0].Name, o)
		}
	}
	return examine(ctx, c, o)
}

// examineAsCluster is for a Cluster that was given as one server. It checks the address that it then recommends.
func examineAsCluster(ctx context.Context, cluster *conn.Connection, address string, o Options) Report {
	finding := cluster.Nodes[0].Name + ": it is a Cluster: give its address as " + address
	if o.AddressTTL > 0 {
		finding += ", and leave out --address-ttl, which a Cluster does not support"
	}
	r := examine(ctx, cluster, o)
	r.Findings = slices.Insert(r.Findings, 0, finding)
	r.Setup.Flags = "--redis=" + address + " " + r.Setup.Flags
	return r
}

func examine(ctx context.Context, c *conn.Connection, o Options) Report {
	v, err := inspect(ctx, c, o)
	if err != nil {
		v.Faults = []error{err}
	}
	// Risks are findings, because the command has no fence floor.
	r := Report{Servers: []Server{}, Findings: describe(c, slices.Concat(v.Faults, v.Risks)), Notes: describe(c, v.Notes)}

	// Each node is tried alone, because a majority would hide one that refuses.
	trial := newTrialKeys(o.Keys)
	checks := make([]nodeCheck, len(c.Nodes))
	var group sync.WaitGroup
	for i, n := range c.Nodes {
		checks[i] = nodeCheck{Node: n, timeout: c.Timeout}
		group.Go(func() {
			check := &checks[i]
			check.examineServers(ctx, o.Samples)
			check.checkRoles(ctx, c, i)
			if check.betterAddress == nil {
				check.tryLeases(ctx, o, trial)
			}
		})
	}
	group.Wait()

	var servers []facts
	allLed := true
	for _, n := range checks {
		if n.betterAddress != nil {
			r.removeEntriesOf(n.Name)
		}
		r.add(n.report)
		r.Servers = append(r.Servers, n.report.Servers...)
		servers = append(servers, n.servers...)
		allLed = allLed && n.led
	}
	if !slices.ContainsFunc(checks, func(n nodeCheck) bool { return n.betterAddress == nil }) {
		r.Setup = *checks[0].betterAddress
		return r
	}
	if allLed {
		r.tryLease(ctx, c, trial.lease)
	}
	r.Setup = findSetup(kindOf(c.Nodes), servers, o.AddressTTL)
	if o.OrLease {
		r.Setup = setupForOrLease(r, servers)
	}
	return r
}

func inspect(ctx context.Context, c *conn.Connection, o Options) (redlock.Verdict, error) {
	if o.OrLease {
		return inspectForOrLease(ctx, c, o)
	}
	return c.Manager.Inspect(ctx)
}

var flagNames = strings.NewReplacer(
	"Config.Volatile", "--volatile (Config.Volatile)",
	"Config.AddressTTL", "--address-ttl (Config.AddressTTL)",
	"Config.ReplicaAcks", "--replica-acks (Config.ReplicaAcks)",
)

// describe returns entries of a redlock.Verdict with the names of the nodes and of the flags.
func describe(c *conn.Connection, entries []error) []string {
	texts := []string{}
	for _, entry := range entries {
		text := flagNames.Replace(entry.Error())
		for i, n := range c.Nodes {
			if rest, ok := cutNode(text, i); ok {
				text = n.Name + rest
			}
		}
		texts = append(texts, text)
	}
	return texts
}

// cutNode returns the rest of a text that begins with the number of this node. Node 1 must not match node 10.
func cutNode(text string, node int) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(text, fmt.Sprintf("redlock: node %d", node))
	return rest, ok && strings.IndexAny(rest, "0123456789") != 0
}
