package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/internal/candidate"
)

const statusHelp = `Show who leads an election, or every election of the namespace, and what each job does.

  EPOCH   of the latest term, even if there is no leader
  SINCE   when the leader's term began
  LEFT    time until another candidate can lead if the lease is not renewed
  MISSED  overdue renewals: an estimate that assumes the default RetryPeriod, 2/15 of the
          lease's duration
  RANK    the leader's priority; "unable to work" if its check says so; "pinned" if step-down
          --to has named it. The column is there only if a leader has a priority or is unable
          to work, and with -o wide also if one is pinned

An operator with OrLease can lead without Redis. LEADER is then "?", and a line below the table
has the kubectl command that shows the leader. In JSON and YAML, see "kubernetesLease".

Jobs have a table of their own:

  STATE     idle, running or suspended; "triggered" while a trigger waits; "not renewed" if the
            process of a run has missed a renewal
  NEXT RUN  the next tick plus the job's Spread, or a retry if that comes first; known only for
            jobs of the Go package cronjob. A suspended job has no next tick
  RESULT    of the last run, or why the job does not run as scheduled. A job is overdue a minute
            after its next run was due

A new job of package cronjob is listed at once, even while a lock delay keeps it from running. If
an election has the name of a job, that name is in both tables.

In JSON and YAML, RANK is "priority", "pinned" and "unable", each left out if it is 0 or false. A
job has "lastRun", in which STATE is "running", "suspended" and "triggerWaits", NEXT RUN is
"nextRun", and RESULT is "result", "bad" and "reason".

With Redlock it also shows the state of each node, and since when a node has been down. For
this, status, step-down, run and sidecar write the key redlock:silent:ADDRESS on the nodes that
respond. Without permission to write that key, status only shows which node is down.

Without NAME it scans the server's keys for ten seconds at most. A group of shards is one
row of the table; give its name for its members and shards. JSON and YAML list each shard.`

func newStatusCommand(g *globals) *cobra.Command {
	var o output.Format
	var all bool
	cmd := &cobra.Command{
		Use:   "status [NAME]",
		Short: "Show who leads, and what each job does",
		Long:  statusHelp,
		Example: `  redlock status
  redlock status nightly
  redlock status nightly -n prod -o json | jq -r .identity`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return err
			}
			if _, err := candidate.NewKeys(g.namespace, "any"); err != nil {
				return exit.UsageError(err)
			}
			if all && len(args) > 0 {
				return exit.UsageError(errors.New("-A lists all elections: leave out NAME, or give its namespace with -n"))
			}
			r, err := g.openReader(cmd.Context())
			if err != nil {
				return err
			}
			defer r.Close()
			p := status.Printer{Format: o, Stdout: cmd.OutOrStdout(), Stderr: cmd.ErrOrStderr()}
			switch {
			case len(args) == 1:
				return r.ShowOne(cmd.Context(), p, g.find(cmd.Context(), r.Connection, args[0]))
			case all:
				return r.ShowList(cmd.Context(), p, scan.All)
			default:
				return r.ShowList(cmd.Context(), p, g.namespace)
			}
		},
	}
	addOutputFlag(cmd, &o)
	cmd.Flags().BoolVarP(&all, "all-namespaces", "A", false, "show all namespaces")
	return cmd
}

// openReader connects to Redis. The caller closes the reader.
func (g *globals) openReader(ctx context.Context) (*status.Reader, error) {
	c, err := g.open(ctx)
	if err != nil {
		return nil, err
	}
	return status.NewReader(ctx, c)
}
