package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

func newWatchCommand(g *globals) *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use:   "watch NAME",
		Short: "Show who leads an election, and every change",
		Long: `Show who leads an election, and every change, until it is interrupted.

The first line is the current leader. A change is shown when the leader releases the lease, or
when the lease of a leader that died expires. The same leader is shown again when its rank or
what it advertises changes. Nothing is shown while Redis cannot be reached.`,
		Example: `  redlock watch nightly
  redlock watch billing -n prod -o json | while read -r change; do notify "$change"; done`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			show, ok := map[string]func(io.Writer, change) error{"text": showText, "json": showJSON}[format]
			if !ok {
				return usageError(fmt.Errorf("--output is %q: it can be text or json", format))
			}
			c, keys, err := g.openFor(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer c.Close()
			if err := refuseOtherType(cmd.Context(), c.Manager, keys); err != nil {
				return err
			}
			var last election.Leader
			for l := range election.Watch(cmd.Context(), c.Manager, g.namespace, args[0]) {
				next := newChange(l)
				if last.Identity != "" && !isSameTerm(l, last) {
					terms, _ := election.History(cmd.Context(), c.Manager, g.namespace, args[0]) // the reason is optional
					next.Reason = reasonFor(last, terms)
				}
				last = l
				if err := show(cmd.OutOrStdout(), next); err != nil {
					return err
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVarP(&format, "output", "o", "text", "text, or json: an object on a line for each change")
	completeFlag(cmd, "output", "text", "json")
	return cmd
}

// change is one line of output.
type change struct {
	Time     time.Time  `json:"time"`
	Identity string     `json:"identity"` // "" when nobody leads
	Epoch    uint64     `json:"epoch,omitempty"`
	Since    *time.Time `json:"since,omitempty"`

	Advertised string            `json:"advertised,omitempty"` // by the leader
	Reason     redlock.EndReason `json:"reason,omitempty"`     // why the term of the last line has ended

	candidate.Rank // of the leader
}

func isSameTerm(a, b election.Leader) bool {
	return a.Identity == b.Identity && a.Epoch == b.Epoch && a.Since.Equal(b.Since)
}

func reasonFor(l election.Leader, terms []election.Term) redlock.EndReason {
	for _, t := range slices.Backward(terms) {
		if isTermOf(t, l.Identity, l.Epoch) {
			return t.Reason
		}
	}
	return ""
}

func newChange(l election.Leader) change {
	c := change{Time: time.Now(), Identity: l.Identity, Epoch: l.Epoch, Advertised: l.Advertised, Rank: rankOf(l)}
	if !l.Since.IsZero() {
		c.Since = &l.Since
	}
	return c
}

func showJSON(w io.Writer, c change) error { return json.NewEncoder(escaping{w}).Encode(c) }

func showText(w io.Writer, c change) error {
	text := "nobody leads"
	if c.Identity != "" {
		text = c.Identity + " leads"
	}
	if c.Epoch > 0 {
		text += fmt.Sprintf(", epoch %d", c.Epoch)
	}
	if rank := describeRank(c.Rank); rank != "" {
		text += ", " + rank
	}
	if c.Advertised != "" {
		text += ", advertises " + c.Advertised
	}
	if c.Reason != "" {
		text += fmt.Sprintf(" (last term: %s)", c.Reason)
	}
	_, err := fmt.Fprint(w, line(c.Time.Format(time.DateTime)+"  "+text))
	return err
}
