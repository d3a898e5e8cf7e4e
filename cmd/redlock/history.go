package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

func newHistoryCommand(g *globals) *cobra.Command {
	var o output.Format
	cmd := &cobra.Command{
		Use:   "history NAME",
		Short: "Show the last terms of an election, or the last runs of a job",
		Long: `Show the last terms of an election, the oldest first: about 100, of the last 30 days.

  released        the leader stopped
  stepped down    it was asked to, or chose to
  outranked       it stepped down for a candidate with a higher priority
  unable to work  it stepped down for a candidate that can work
  unhealthy       its health check failed, or the program beside a sidecar was gone
  crashed         its container restarted and ended the term
  expired         it died, was paused, or could not reach Redis or the API server
  gone            the lease was deleted, or Redis lost it
  left Redis      either of these two with OrLease, where the term may continue with its Kubernetes
                  Lease; JSON and YAML say expired or gone
  exit code 7     the command of redlock run ended by itself

RANK is as in redlock status. Redis keeps it for the current term only.

A job has one row for each run. A run in Go has succeeded, failed, was interrupted, or was
cancelled by redlock stop. A job that keeps no history, such as one of robfig/cron or gocron, has
only its last run. The same applies if the job's Redis user, or yours, has no access to the history.

For an unknown name the exit code is 0, and JSON and YAML print an empty list.`,
		Example:           `  redlock history billing -n prod`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return err
			}
			c, n, err := g.openFor(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer c.Close()
			return showHistory(cmd, o, c.Manager, n)
		},
	}
	addOutputFlag(cmd, &o)
	return cmd
}

func showHistory(cmd *cobra.Command, o output.Format, m *redlock.Manager, n scan.Name) error {
	ctx, keys := cmd.Context(), candidate.KeysOf(n.Namespace, n.Name)
	// The history can do without the holder and the last run.
	holder, _ := candidate.Read(ctx, m, keys)
	last, _ := runs.Summarize(ctx, m, keys, holder.Epoch)
	if job.Is(last, holder) {
		all, err := job.Runs(ctx, m, keys, last)
		if err != nil {
			return fmt.Errorf("reading the history: %w", err)
		}
		return o.Write(cmd.OutOrStdout(), all, func(w io.Writer, _ bool) { writeRuns(w, all) })
	}
	terms, err := m.History(ctx, keys.Lease, keys.Epoch)
	if err != nil {
		return fmt.Errorf("reading the history, which needs +lrange +lindex and its key: %w", err)
	}
	lease := orlease.Read(ctx, m, n)
	if !lease.Decides() && isUnknown(ctx, m, keys, terms) {
		note := status.UnknownNameLine(n.Namespace, n.Name)
		if !o.IsTable() {
			fmt.Fprint(cmd.ErrOrStderr(), note)
		}
		return o.Write(cmd.OutOrStdout(), []rankedTerm{}, func(w io.Writer, _ bool) { fmt.Fprint(w, note) })
	}
	ranked := withRank(terms, holder)
	return o.Write(cmd.OutOrStdout(), ranked, func(w io.Writer, wide bool) {
		writeTerms(w, ranked, lease, wide)
		if lease.Decides() && !holder.Held() {
			fmt.Fprint(w, "\n", output.Line("A term can go on or begin without Redis, because "+lease.Hint()))
		}
	})
}

// isUnknown reports whether a name with these terms is neither an election nor a job. A vacant election without epochs has only its
// terms, and a node that was away still has those of a job that was forgotten.
func isUnknown(ctx context.Context, m *redlock.Manager, keys candidate.Keys, terms []election.Term) bool {
	if kind, err := job.KindOf(ctx, m, keys); err != nil || kind != 0 {
		return false
	}
	isForgotten, _ := job.IsForgotten(ctx, m, keys)
	return len(terms) == 0 || isForgotten
}

// rankedTerm is a term of the history. Only the current one has a rank.
type rankedTerm struct {
	election.Term
	candidate.Rank
}

// withRank adds the rank of the leader to its term.
func withRank(terms []election.Term, leader candidate.Holder) []rankedTerm {
	ranked := make([]rankedTerm, len(terms))
	for i, t := range terms {
		ranked[i].Term = t
		if t.End.IsZero() && isTermOf(t, leader.HolderIdentity, leader.Epoch) {
			ranked[i].Rank = leader.Rank
		}
	}
	return ranked
}

// isTermOf reports whether t is the term of this leader. The history keeps only the beginning of a long identity.
func isTermOf(t election.Term, identity string, epoch uint64) bool {
	return t.Epoch == epoch && strings.HasPrefix(identity, t.Identity)
}

func writeTerms(w io.Writer, terms []rankedTerm, lease orlease.Lease, wide bool) {
	if len(terms) == 0 {
		fmt.Fprintln(w, "No terms are known. Check that the candidates may write the history: see redlock doctor.")
		return
	}
	hasRank := slices.ContainsFunc(terms, func(t rankedTerm) bool { return status.NeedsColumn(t.Rank, wide) })
	write := func(cells ...any) {
		if !hasRank {
			cells = cells[:len(cells)-1]
		}
		fmt.Fprint(w, output.Line(cells...))
	}
	write("EPOCH", "LEADER", "START", "END", "FOR", "REASON", "RANK")
	for _, t := range terms {
		end, lasted := describeEnd(t.Term)
		write(t.Epoch, t.Identity, t.Start.Format(time.DateTime), end, lasted, cmp.Or(lease.Reword(t.Reason), "leads"), cmp.Or(status.DescribeRank(t.Rank), "-"))
	}
}

func writeRuns(w io.Writer, all []election.Term) {
	if len(all) == 0 {
		fmt.Fprintln(w, "The job has not run yet.")
		return
	}
	fmt.Fprint(w, output.Line("EPOCH", "ON", "START", "END", "TOOK", "RESULT"))
	for _, t := range all {
		end, lasted := describeEnd(t)
		fmt.Fprint(w, output.Line(t.Epoch, t.Identity, t.Start.Format(time.DateTime), end, lasted, cmp.Or(t.Reason, "running")))
	}
}

// describeEnd returns when t has ended, or "-", and how long it has lasted.
func describeEnd(t election.Term) (end string, lasted output.Seconds) {
	if t.End.IsZero() {
		return "-", output.Seconds(time.Since(t.Start))
	}
	return t.End.Format(time.DateTime), output.Seconds(t.End.Sub(t.Start))
}
