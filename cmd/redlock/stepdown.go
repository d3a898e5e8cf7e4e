package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// successorWait is how long step-down waits for the next leader after the old one has released the lease.
const successorWait = 2 * time.Second

func newStepDownCommand(g *globals) *cobra.Command {
	var maxWait time.Duration
	var to string
	cmd := &cobra.Command{
		Use:   "step-down NAME",
		Short: "Ask the leader to step down, and wait until it has",
		Long: `Ask the leader of an election to step down, and wait until it has.

The leader learns of the request with its next renewal, within about two seconds. It ends its
work, releases the lease, and waits for a moment so that another candidate can lead. The
command of redlock run gets SIGTERM, and the processes that it leaves behind get it next. After
--grace, all get SIGKILL.

A leader whose priority is higher than that of the next one takes the lease back after a lease
duration, 15s by default. The command says so. To prevent that, name the next leader with --to:
it is then pinned, and keeps its whole term against any priority, unless it becomes unable to
work. Priorities count again when that term ends, for example by another step-down.

--to reserves the released lease for 0.3 lease durations, 4.5s by default. If that candidate does
not come in time, anybody may lead, and the exit code is 1. --to works only if the leader releases
its lease, and if all candidates have the rights for the lock delay. It does not move shards.

A job in Go has no leader: redlock stop ends its run, and redlock suspend skips its ticks. A
command of redlock run --once can be asked to step down while it runs.

The Redis user must be allowed to write the lease.`,
		Example: `  redlock step-down nightly
  redlock step-down nightly --to web-3
  redlock step-down billing -n prod --wait 5m`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := settings.CheckName("--to", to); err != nil {
				return exit.UsageError(err)
			}
			r, err := g.openReader(cmd.Context())
			if err != nil {
				return err
			}
			defer r.Close()
			n := g.find(cmd.Context(), r.Connection, args[0])
			leader, err := r.Read(cmd.Context(), n.Namespace, n.Name)
			if err != nil {
				return err
			}
			if leader.IsJob() && !isHeldByCommand(cmd.Context(), r, leader) {
				return errNoLeader(leader)
			}
			if leader.Identity == "" && leader.KubernetesLease.Decides() {
				return fmt.Errorf("%s has no leader in Redis that could be asked, so delete the leader's Pod instead; %s", leader.Name, leader.KubernetesLease.Hint())
			}
			isWanted := func(identity string) bool { return to != "" && strings.HasPrefix(identity+"_", to+"_") }
			if isWanted(leader.Identity) {
				fmt.Fprint(cmd.OutOrStdout(), output.Line(leader.Identity+" leads already"))
				return nil
			}
			vacancy := successorWait
			if to != "" {
				vacancy += time.Duration(leader.Lease) * 2 / 3 // The wait covers the reservation, and the next attempt of the others.
			}
			switch err := election.RequestHandover(cmd.Context(), r.Manager, n.Namespace, n.Name, to); {
			case errors.Is(err, redlock.ErrBareLease):
				return exit.WithCode(exit.NoElection, err)
			case err != nil:
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), maxWait)
			defer cancel()
			next, err := awaitHandover(ctx, election.Watch(ctx, r.Manager, n.Namespace, n.Name), leader, vacancy)
			if errors.Is(err, context.DeadlineExceeded) {
				return fmt.Errorf("%s still leads after %v: its work has not ended, or its version cannot be asked to step down",
					leader.Identity, maxWait)
			}
			if err == nil && next.Identity == "" { // Watch also reports nobody when it has lost Redis.
				_, err = candidate.Read(cmd.Context(), r.Manager, n.Keys())
			}
			if err != nil {
				return err
			}
			switch {
			case next.Identity == "" && leader.KubernetesLease.Decides():
				fmt.Fprint(cmd.OutOrStdout(), output.Line(leader.Identity+" has left Redis; "+leader.KubernetesLease.Hint()))
			case next.Identity == "":
				fmt.Fprint(cmd.OutOrStdout(), output.Line(leader.Identity+" has stepped down; nobody leads"))
			default:
				fmt.Fprint(cmd.OutOrStdout(), output.Line(fmt.Sprintf("%s has stepped down; %s leads, epoch %d", leader.Identity, next.Identity, next.Epoch)))
			}
			if !isWanted(next.Identity) && willTakeBack(leader, next) {
				fmt.Fprint(cmd.OutOrStdout(), output.Line(fmt.Sprintf(
					"%s will take the lease back in about %v, because its priority is higher (%d against %d); name the next leader with --to to prevent that",
					leader.Identity, leader.Lease, leader.Priority, next.Priority)))
			}
			if to != "" && !isWanted(next.Identity) {
				return fmt.Errorf("--to is %q, and no such candidate has come in time, so anybody could lead: check that it runs and is healthy", to)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "`host` or identity of the next leader; if it does not come within 0.3 lease durations, anybody may lead")
	cmd.Flags().DurationVar(&maxWait, "wait", time.Minute, "how long to wait for the leader's work to end")
	return cmd
}

// isHeldByCommand reports whether redlock run --once has the lease of a job, and so can step down. Jobs in Go have another counter.
func isHeldByCommand(ctx context.Context, r *status.Reader, s status.Election) bool {
	if s.Identity == "" {
		return false
	}
	epoch, err := r.Manager.LastToken(ctx, candidate.KeysOf(s.Namespace, s.Name).Epoch)
	if err != nil {
		return !s.LastRun.IsScheduled()
	}
	return epoch >= s.Epoch
}

// errNoLeader is the answer of step-down for a job.
func errNoLeader(s status.Election) error {
	remedy := "to keep it from running, stop its scheduler, because redlock suspend works only for jobs of the Go package cronjob"
	if s.LastRun.IsScheduled() {
		remedy = "redlock stop ends its run, and redlock suspend keeps it from running"
	}
	return fmt.Errorf("%s is a job, and has no leader: %s", s.Name, remedy)
}

// willTakeBack reports whether the old leader outranks the next one by its priority.
func willTakeBack(old status.Election, next election.Leader) bool {
	return next.Identity != "" && !next.Pinned && !old.Unable && old.Priority > next.Priority
}

// awaitHandover returns the next leader after old, or a zero Leader if nobody leads for vacancy. It returns the error of
// ctx if that ends first.
func awaitHandover(ctx context.Context, changes <-chan election.Leader, old status.Election, vacancy time.Duration) (next election.Leader, err error) {
	var vacant <-chan time.Time
	for {
		select {
		case l, ok := <-changes:
			switch {
			case !ok && vacant == nil:
				return next, context.Cause(ctx)
			case !ok:
				return next, nil
			case l.Identity == "" && vacant == nil:
				vacant = time.After(vacancy)
			case l.Identity != "" && (vacant != nil || l.Epoch != old.Epoch || l.Identity != old.Identity):
				return l, nil
			}
		case <-vacant:
			return next, nil
		}
	}
}
