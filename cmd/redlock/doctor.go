package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/doctor"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/orlease"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/textfile"
)

const maxSamples = 1_000_000

func newDoctorCommand(g *globals) *cobra.Command {
	var o output.Format
	var options doctor.Options
	cmd := &cobra.Command{
		Use:   "doctor [NAME]",
		Short: "Check whether Redis is set up to keep leases",
		Long: `Check whether Redis is set up to keep leases, and say how to fix each problem.

It checks the configuration, latency and clock of every node, and runs a test election there.
It says what a restart, an eviction or a failover can do to an election, and prints the
flags that suit this Redis. Give it the --volatile, --address-ttl and --replica-acks of your
candidates. With a NAME it also checks whether the Redis user has the permissions that
candidates of this election need.

For an operator with OrLease it says instead whether this Redis lets the leader survive an
API server outage. Such an operator needs no flags. doctor recognises it once it has run
with this Redis: by its NAME, or without a NAME if all elections there have OrLease.

It disturbs no election and leaves no key. If it finds a problem, the exit code is 1. Notes do
not change the exit code. It also says which checks Redis refused: a user that has only the
permissions of a candidate cannot run all of them.

The test uses the candidates' scripts, so it detects a Redis that is out of memory, or a command that
scripts may not call. Its keys begin with {NAMESPACE/NAME}:doctor:, or without a NAME with
redlock:doctor:. On a Cluster it tests only one primary: with a NAME, that of the election.

With a NAME, doctor also runs scripts on the election's own keys, and subscribes to its channel.
If the lease is free, one script takes and releases it in a single step, which no candidate can
see. doctor does not try the writes that would disturb a leader. It asks the ACL whether they are
allowed, which needs Redis 7.

doctor tries a command before it recommends it. So it offers --replica-acks only if the server
has WAIT, and it tells a missing permission from a missing command. If the address belongs
to a Cluster, doctor reconnects in cluster mode. The flags that it prints then begin with the
address that has worked.

In JSON and YAML, "setup" has these "flags" and the "risk" that remains, beside "kind" and "advice".
For OrLease it has "orLease", and "carriesLeader" if that is true.`,
		Example: `  redlock doctor --redis redis-a:6379 --redis redis-b:6379 --redis redis-c:6379
  redlock doctor nightly --user elector --password-file password -o json`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Validate(); err != nil {
				return err
			}
			if options.Samples < 1 || options.Samples > maxSamples {
				return exit.UsageError(fmt.Errorf("--samples is %d: it must be at least 1, and at most %d", options.Samples, maxSamples))
			}
			if len(args) > 0 {
				if _, err := candidate.NewKeys(g.namespace, args[0]); err != nil {
					return exit.UsageError(err)
				}
			}
			textfile.KeepPipes() // Some checks open the connection again.
			c, err := g.open(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			if options.AddressTTL, err = time.ParseDuration(cmd.Flag("address-ttl").Value.String()); err != nil {
				return err
			}
			var named *scan.Name
			if len(args) > 0 {
				n := g.find(cmd.Context(), c, args[0])
				keys := n.Keys()
				named, options.Keys = &n, &keys
			}
			options.OrLease = areAllOrLease(cmd.Context(), c, named)
			release := interrupt.CatchClosedPipes() // A closed pipe must not end the process before the trial has removed its keys.
			report := doctor.Examine(cmd.Context(), c, options)
			release()
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			err = o.Write(cmd.OutOrStdout(), report, func(w io.Writer, _ bool) { writeReport(w, report) })
			if err == nil && len(report.Findings) > 0 {
				err = exit.Status(exit.Failure)
			}
			return err
		},
	}
	addOutputFlag(cmd, &o)
	cmd.Flags().IntVar(&options.Samples, "samples", 100, "number of latency measurements for each node")
	return cmd
}

// areAllOrLease reports whether a Kubernetes Lease decides the named election, or without a name every election in this Redis.
func areAllOrLease(ctx context.Context, c *conn.Connection, named *scan.Name) bool {
	ctx, cancel := context.WithTimeout(ctx, status.MaxScanTime)
	defer cancel()
	if named != nil {
		return orlease.Read(ctx, c.Manager, *named).Decides()
	}
	hasAny := false
	err := scan.Find(ctx, c.Nodes[0].Client, scan.All, func(n scan.Name, _ scan.Kind) {
		if hasAny = true; !orlease.Read(ctx, c.Manager, n).Decides() {
			cancel()
		}
	})
	return hasAny && err == nil && ctx.Err() == nil
}

func writeServers(w io.Writer, servers []doctor.Server) {
	if len(servers) == 0 {
		return
	}
	fmt.Fprintln(w, "SERVER\tMEDIAN\tP99\tSLOWEST\tCLOCK")
	for _, s := range servers {
		fmt.Fprint(w, output.Line(s.Name, s.Median, s.P99, s.Slowest, s.Clock))
	}
	fmt.Fprintln(w)
}

func writeReport(w io.Writer, r doctor.Report) {
	writeServers(w, r.Servers)
	switch {
	case len(r.Findings) > 0:
	case r.Incomplete:
		fmt.Fprintln(w, "No findings, but not everything was checked.")
	default:
		fmt.Fprintln(w, "No findings.")
	}
	writeList(w, r.Findings)
	if len(r.Notes) > 0 {
		fmt.Fprintln(w, "\nNotes:")
		writeList(w, r.Notes)
	}
	writeSetup(w, r.Setup)
}

func writeSetup(w io.Writer, s doctor.Setup) {
	if s.Flags == "" {
		fmt.Fprintf(w, "\nSet-up: %s. Candidates need no flags for it.\n", s.Kind)
	} else {
		fmt.Fprintf(w, "\nSet-up: %s. Give all candidates:\n\n  %s\n", s.Kind, s.Flags)
	}
	if s.Advice != "" {
		fmt.Fprintf(w, "\n%s\n", s.Advice)
	}
	if s.Risk != "" {
		fmt.Fprintf(w, "\nRemaining risk: %s\n", s.Risk)
	}
}

func writeList(w io.Writer, texts []string) {
	for _, text := range texts {
		fmt.Fprint(w, output.Line("- "+output.OneLine(text)))
	}
}
