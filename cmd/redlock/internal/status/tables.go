package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
)

// writeStatus writes a table of the elections, and one of the jobs. A job is in both if an election has its name.
func writeStatus(w io.Writer, c columns, list ...Election) {
	elections := slices.DeleteFunc(slices.Clone(list), func(s Election) bool { return s.isJob })
	jobs := slices.DeleteFunc(slices.Clone(list), func(s Election) bool { return s.LastRun == nil })
	if len(elections) > 0 || len(jobs) == 0 {
		writeElections(w, c, elections...)
	}
	if len(elections) > 0 && len(jobs) > 0 {
		fmt.Fprintln(w)
	}
	if len(jobs) > 0 {
		writeJobs(w, c, jobs)
	}
	for _, s := range elections {
		if s.Identity == "" && s.KubernetesLease.Decides() {
			fmt.Fprint(w, "\n", output.Line(s.Name+" has no leader in Redis, but "+s.KubernetesLease.Hint()))
		}
	}
}

func writeNodes(w io.Writer, nodes []leaseOnNode) {
	if len(nodes) == 0 {
		return
	}
	fmt.Fprintln(w, "\nNODE\tLEASE")
	for _, n := range nodes {
		fmt.Fprint(w, output.Line(n.Node, n))
	}
}

// writeSilentNodes lists the nodes that do not answer.
func (r *Reader) writeSilentNodes(w io.Writer) {
	var nodes []leaseOnNode
	for _, s := range r.nodes {
		if s.Error != nil {
			nodes = append(nodes, silent(s, s.Error))
		}
	}
	writeNodes(w, nodes)
}

func (n leaseOnNode) String() string {
	switch n.State {
	case leaseHeld:
		return fmt.Sprintf("held, %s left", n.Left)
	case leaseOther:
		return fmt.Sprintf("held by %s under epoch %d, %s left", n.Identity, n.Epoch, n.Left)
	case leaseAbsent:
		return "not held there"
	}
	text := "does not answer"
	if n.SilentFor > 0 {
		since := time.Now().Add(-time.Duration(n.SilentFor))
		text += fmt.Sprintf(" since %s (%s ago, noticed by %s)", since.Format(time.DateTime),
			duration.HumanDuration(time.Duration(n.SilentFor)), n.NoticedBy)
	}
	return text + ": " + n.Error
}

// columns says which optional columns a table has.
type columns struct{ namespace, wide bool }

func (c columns) line(namespace string, cells ...any) string {
	if c.namespace {
		cells = slices.Insert(cells, 0, any(cmp.Or(namespace, "-")))
	}
	return output.Line(cells...)
}

func writeElections(w io.Writer, c columns, list ...Election) {
	hasRanks := slices.ContainsFunc(list, func(s Election) bool { return NeedsColumn(s.Rank, c.wide) })
	write := func(namespace string, cells ...any) {
		const firstWide, rank = 6, 8 // These are the positions of the columns LEASE and RANK in cells.
		if !hasRanks {
			cells = cells[:rank]
		}
		if !c.wide {
			cells = slices.Delete(cells, firstWide, rank)
		}
		fmt.Fprint(w, c.line(namespace, cells...))
	}
	write("NAMESPACE", "NAME", "LEADER", "EPOCH", "SINCE", "LEFT", "MISSED", "LEASE", "ADVERTISED", "RANK")
	for _, s := range list {
		since := "-"
		if s.Since != nil {
			since = duration.HumanDuration(time.Since(*s.Since)) + " ago"
		}
		if s.Identity != "" {
			write(s.Namespace, s.Name, s.Identity, s.Epoch, since, s.Left, s.RenewalsMissed, s.Lease, s.Advertised, cmp.Or(DescribeRank(s.Rank), "-"))
		} else if s.KubernetesLease.Decides() {
			write(s.Namespace, s.Name, "?", s.Epoch, "-", "-", "-", "-", "-", "-")
		} else if s.Group == nil || s.Epoch != 0 {
			write(s.Namespace, s.Name, "-", s.Epoch, "-", "-", "-", "-", "-", "-")
		}
		if s.Group != nil {
			led := slices.DeleteFunc(slices.Clone(s.Shards), func(s Election) bool { return s.Identity == "" })
			write(s.Namespace, s.Name, fmt.Sprintf("%d of %d shards led", len(led), s.Group.Shards), "-", "-", "-", "-", "-", "-", "-")
		}
	}
}

// writeGroup writes the members and the shards of a group.
func writeGroup(w io.Writer, c columns, s Election) {
	fmt.Fprintln(w, "\nMEMBER\tSHARDS")
	for _, m := range s.Group.Members {
		leads := cmp.Or(m.Leads, "-")
		if m.Leaving {
			leads += " (leaving, or unhealthy)"
		} else if m.Waiting {
			leads += " (waits for members with a different shard count)"
		}
		fmt.Fprint(w, output.Line(m.Identity, leads))
	}
	fmt.Fprintln(w)
	writeElections(w, c, s.Shards...)
}
