package main

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/job"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

func newWatchCommand(g *globals) *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use:   "watch NAME",
		Short: "Show every leader change, or every run of a job",
		Long: `Show who leads an election, and every change, until it is interrupted.

The first line is the current leader. A change is shown when the leader releases the lease, or
when the lease of a leader that died expires. The same leader is shown again when its rank or
what it advertises changes. Nothing is shown while Redis cannot be reached.

For a job it shows when a run begins, and how it ends. A run of less than a second may show only
with its end. In JSON, "identity" is empty while no run is in progress, and "lastRun" is as in
redlock status.`,
		Example: `  redlock watch nightly
  redlock watch billing -n prod -o json | while read -r change; do notify "$change"; done`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			show, ok := map[string]func(io.Writer, change) error{"text": showText, "json": output.WriteJSONLine[change]}[format]
			if !ok {
				return exit.UsageError(fmt.Errorf("--output is %q: it can be text or json", format))
			}
			c, n, err := g.openFor(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer c.Close()
			keys := n.Keys()
			if err := status.RefuseOtherType(cmd.Context(), c.Manager, keys); err != nil {
				return err
			}
			// An unknown name gives only a note, because the election or job may still begin.
			if kind, err := job.KindOf(cmd.Context(), c.Manager, keys); err == nil && kind == 0 {
				fmt.Fprint(cmd.ErrOrStderr(), status.UnknownNameLine(n.Namespace, n.Name))
			}
			w := watcher{manager: c.Manager, keys: keys, name: n}
			return w.follow(cmd.Context(), func(next change) error { return show(cmd.OutOrStdout(), next) })
		},
	}
	cmd.Flags().StringVarP(&format, "output", "o", "text", "text, or json: an object on a line for each change")
	completeFlag(cmd, "output", "text", "json")
	return cmd
}

// change is one line of output.
type change struct {
	Time     time.Time  `json:"time"`
	Identity string     `json:"identity"` // Identity is "" when nobody leads, or no run is in progress.
	Epoch    uint64     `json:"epoch,omitempty"`
	Since    *time.Time `json:"since,omitempty"`

	Advertised string            `json:"advertised,omitempty"` // The leader publishes this text.
	Reason     redlock.EndReason `json:"reason,omitempty"`     // Reason says why the term or run of the previous line has ended.
	LastRun    *runs.Summary     `json:"lastRun,omitempty"`    // Only a job has a last run.

	// If a KubernetesLease decides, somebody may lead although Identity is "".
	KubernetesLease orlease.Lease `json:"kubernetesLease,omitzero"`

	candidate.Rank // The rank is the leader's.

	isJob bool
}

func showText(w io.Writer, c change) error {
	describe := c.describeLeader
	if c.isJob {
		describe = c.describeRun
	}
	_, err := fmt.Fprint(w, output.Line(c.Time.Format(time.DateTime)+"  "+describe()))
	return err
}

func (c change) describeLeader() string {
	if c.KubernetesLease.Decides() {
		return "no leader in Redis; " + c.KubernetesLease.Hint()
	}
	text := "nobody leads"
	if c.Identity != "" {
		text = c.Identity + " leads"
	}
	if c.Epoch > 0 {
		text += fmt.Sprintf(", epoch %d", c.Epoch)
	}
	if rank := status.DescribeRank(c.Rank); rank != "" {
		text += ", " + rank
	}
	if c.Advertised != "" {
		text += ", advertises " + c.Advertised
	}
	if c.Reason != "" {
		text += fmt.Sprintf(" (last term: %s)", c.Reason)
	}
	return text
}

func (c change) describeRun() string {
	switch last := c.LastRun; {
	case c.Identity != "" && c.Reason != "":
		return fmt.Sprintf("running on %s, epoch %d (last run: %s)", c.Identity, c.Epoch, c.Reason)
	case c.Identity != "":
		return fmt.Sprintf("running on %s, epoch %d", c.Identity, c.Epoch)
	case last == nil || last.Outcome == "":
		return "not running"
	case last.Error != "":
		return fmt.Sprintf("not running (last run on %s: %s: %s)", last.Identity, last.LastOutcome(), output.JoinLines(last.Error))
	default:
		return fmt.Sprintf("not running (last run on %s: %s)", last.Identity, last.LastOutcome())
	}
}
