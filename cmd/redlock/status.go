package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/internal/record"
)

const (
	maxElections = 1000 // in a list
	maxReads     = 32   // at the same time
	maxScanTime  = 10 * time.Second
)

const statusHelp = `Show who leads an election, or every election of the namespace, and the last run of each job.

  EPOCH   of the latest term, even if nobody leads
  SINCE   when the leader's term began
  LEFT    time until another candidate can lead if the lease is not renewed
  MISSED  overdue renewals: an estimate that assumes the default RetryPeriod, 2/15 of the
          lease's duration

With Redlock it also shows the state of each node, and since when a node does not answer.
For this, status, step-down, run and sidecar record a silent node on the others.

Without NAME it scans the keys of the server for ten seconds at most, and shows up to a
thousand elections.`

func newStatusCommand(g *globals) *cobra.Command {
	var o output
	cmd := &cobra.Command{
		Use:   "status [NAME]",
		Short: "Show who leads, and for how long",
		Long:  statusHelp,
		Example: `  redlock status
  redlock status nightly
  redlock status nightly -n prod -o json | jq -r .identity`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.validate(); err != nil {
				return err
			}
			r, err := g.openReader(cmd.Context())
			if err != nil {
				return err
			}
			defer r.close()
			if len(args) == 0 {
				list, complete, err := r.list(cmd.Context(), g.namespace, maxScanTime)
				if err != nil {
					return err
				}
				if !complete {
					fmt.Fprintf(cmd.ErrOrStderr(), "redlock: there may be more elections than these %d: name the one that you want to see\n", len(list))
				}
				return o.write(cmd.OutOrStdout(), list, func(w io.Writer, wide bool) {
					writeStatus(w, wide, list...)
					r.writeSilentNodes(w)
				})
			}
			s, err := r.read(cmd.Context(), g.namespace, args[0])
			if err != nil {
				return err
			}
			return o.write(cmd.OutOrStdout(), s, func(w io.Writer, wide bool) {
				writeStatus(w, wide, s)
				writeNodes(w, s.Nodes)
			})
		},
	}
	o.addTo(cmd)
	return cmd
}

// list returns the elections of a namespace in the order of their names. It is not complete if there are too many, or if scanning the
// keys takes longer than scanTime.
func (r *reader) list(ctx context.Context, namespace string, scanTime time.Duration) (list []electionStatus, complete bool, err error) {
	if _, err := record.NewKeys(namespace, "any"); err != nil {
		return nil, false, usageError(err)
	}
	names, end := make(map[string]bool), time.Now().Add(scanTime)
	complete = true
	scanning, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	for i, n := range r.Connection.Nodes {
		if len(r.nodes) > 0 && r.nodes[i].Error != nil {
			continue
		}
		err := scan.Elections(scanning, n.Client, namespace, func(name string) bool {
			names[name] = true
			return len(names) < maxElections
		})
		if err != nil && time.Now().Before(end) {
			return nil, false, fmt.Errorf("%s cannot be searched for elections: %w", n.Name, err)
		}
		complete = complete && err == nil && len(names) < maxElections
	}
	list = make([]electionStatus, 0, len(names))
	var first error
	var mu sync.Mutex
	var group sync.WaitGroup
	places := make(chan struct{}, maxReads)
	for name := range names {
		places <- struct{}{}
		group.Go(func() {
			defer func() { <-places }()
			s, err := r.read(ctx, namespace, name)
			mu.Lock()
			defer mu.Unlock()
			if e := (exitError{}); errors.As(err, &e) && e.code == exitNoElection {
				s.Identity, err = record.UnknownHolder, nil
			}
			first = cmp.Or(first, err)
			list = append(list, s)
		})
	}
	group.Wait()
	slices.SortFunc(list, func(a, b electionStatus) int { return strings.Compare(a.Name, b.Name) })
	return list, complete, first
}

// writeStatus writes a table of the elections, and one of the jobs. A job that runs is in both.
func writeStatus(w io.Writer, wide bool, list ...electionStatus) {
	elections := slices.DeleteFunc(slices.Clone(list), func(s electionStatus) bool { return s.LastRun != nil && s.Identity == "" })
	header := "JOB\tLAST RUN\tON\tTOOK\tRESULT\n"
	if len(elections) > 0 || len(list) == 0 {
		writeElections(w, wide, elections...)
		header = "\n" + header
	}
	for _, s := range list {
		r, when, took := s.LastRun, "-", "-"
		if r == nil {
			continue
		}
		if !r.Start.IsZero() {
			when = fmt.Sprintf("%s (%s ago)", r.Start.Local().Format(time.DateTime), duration.HumanDuration(max(0, time.Since(r.Start))))
		}
		if !r.End.IsZero() {
			took = seconds(r.End.Sub(r.Start)).String()
		}
		fmt.Fprint(w, header+line(s.Name, when, cmp.Or(r.Identity, "-"), took, r.Result))
		header = ""
	}
}

func writeElections(w io.Writer, wide bool, list ...electionStatus) {
	header := []any{"NAME", "LEADER", "EPOCH", "SINCE", "LEFT", "MISSED"}
	if wide {
		header = append(header, "LEASE", "ADVERTISED")
	}
	fmt.Fprint(w, line(header...))
	for _, s := range list {
		if s.Identity == "" {
			fmt.Fprint(w, line(s.Name, "-", s.Epoch))
			continue
		}
		since := ""
		if s.Since != nil {
			since = duration.HumanDuration(time.Since(*s.Since)) + " ago"
		}
		cells := []any{s.Name, s.Identity, s.Epoch, since, s.Left, s.RenewalsMissed}
		if wide {
			cells = append(cells, s.Lease, s.Advertised)
		}
		fmt.Fprint(w, line(cells...))
	}
}

func writeNodes(w io.Writer, nodes []leaseOnNode) {
	if len(nodes) == 0 {
		return
	}
	fmt.Fprintln(w, "\nNODE\tLEASE")
	for _, n := range nodes {
		fmt.Fprint(w, line(n.Node, n))
	}
}

// writeSilentNodes lists the nodes that do not answer.
func (r *reader) writeSilentNodes(w io.Writer) {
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
