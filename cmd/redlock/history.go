package main

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

func newHistoryCommand(g *globals) *cobra.Command {
	var o output
	cmd := &cobra.Command{
		Use:   "history NAME",
		Short: "Show who has led, and why each term ended",
		Long: `Show the last terms of an election, the oldest first: about 100, of the last 30 days.

  released      the leader stopped
  stepped down  it was asked to, or gave way by itself
  unhealthy     its health check failed, or the program beside a sidecar was gone
  expired       it died, was paused, or could not reach Redis
  gone          the lease was deleted, or Redis lost it`,
		Example:           `  redlock history billing -n prod`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := candidate.NewKeys(g.namespace, args[0]); err != nil || o.validate() != nil {
				return usageError(cmp.Or(err, o.validate()))
			}
			c, err := g.open(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			terms, err := election.History(cmd.Context(), c.Manager, g.namespace, args[0])
			if err != nil {
				return fmt.Errorf("reading the history, which needs +lrange +lindex and its key: %w", err)
			}
			return o.write(cmd.OutOrStdout(), terms, func(w io.Writer, _ bool) { writeTerms(w, terms) })
		},
	}
	o.addTo(cmd)
	return cmd
}

func writeTerms(w io.Writer, terms []election.Term) {
	if len(terms) == 0 {
		fmt.Fprintln(w, "No terms are known. Check the name and -n, and that the candidates may write the history: see redlock doctor.")
		return
	}
	fmt.Fprint(w, line("EPOCH", "LEADER", "START", "END", "FOR", "REASON"))
	for _, t := range terms {
		end, lasted := "-", time.Since(t.Start)
		if !t.End.IsZero() {
			end, lasted = t.End.Format(time.DateTime), t.End.Sub(t.Start)
		}
		fmt.Fprint(w, line(t.Epoch, t.Identity, t.Start.Format(time.DateTime), end, seconds(lasted), cmp.Or(t.Reason, "leads")))
	}
}
