package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/scan"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/status"
	"github.com/ndyakov/go-redlock/election"
	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/redlock"
)

// successorWait is how long step-down waits for the next leader after the old one has released the lease.
const successorWait = 2 * time.Second

func newStepDownCommand(g *globals) *cobra.Command {
	var h handover
	cmd := &cobra.Command{
		Use:   "step-down NAME",
		Short: "Ask the leader to step down, and wait until it has",
		Long: `Ask the leader of an election to step down, and wait until it has.

The leader learns of the request with its next renewal, within about two seconds. It stops its
work, releases the lease, and waits for a moment so that another candidate can lead. The
command of redlock run gets SIGTERM, and the processes that it leaves behind get it next. After
--grace, all get SIGKILL.

A leader whose priority is higher than that of the next one takes the lease back after a lease
duration, 15s by default. The command says so. To prevent that, name the next leader with --to:
it is then pinned, and keeps its whole term against any priority, unless it becomes unable to
work. Priorities count again when that term ends, for example by another step-down.

--to reserves the lease for 0.3 lease durations after its release or expiry, 4.5s by default. If
that candidate does not take it in time, any other may, and the exit code is 1. --to works only if
all candidates have the permissions that the lock delay needs. It does not move shards.

A job in Go has no leader: redlock stop ends its run, and redlock suspend skips its ticks. A
command of redlock run --once can be asked to step down while it runs.

The Redis user must be allowed to write the lease.`,
		Example: `  redlock step-down nightly
  redlock step-down nightly --to web-3
  redlock step-down billing -n prod --wait 5m`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := settings.CheckName("--to", h.to); err != nil {
				return exit.UsageError(err)
			}
			r, err := g.openReader(cmd.Context())
			if err != nil {
				return err
			}
			defer r.Close()
			return h.run(cmd.Context(), r, g.find(cmd.Context(), r.Connection, args[0]), cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&h.to, "to", "", "`host` or identity of the next leader; if it does not take over within 0.3 lease durations, any candidate may")
	cmd.Flags().DurationVar(&h.maxWait, "wait", time.Minute, "how long to wait for the leader's work to end")
	return cmd
}

// handover has the flags of step-down.
type handover struct {
	to      string
	maxWait time.Duration
}

func (h handover) isWanted(identity string) bool {
	return h.to != "" && strings.HasPrefix(identity+"_", h.to+"_")
}

func (h handover) run(ctx context.Context, r *status.Reader, n scan.Name, w io.Writer) error {
	leader, err := r.Read(ctx, n.Namespace, n.Name)
	switch {
	case err != nil:
		return err
	case !leader.CanStepDown():
		return errNoLeader(leader)
	case leader.Identity == "" && leader.KubernetesLease.Decides():
		return fmt.Errorf("%s has no leader in Redis that could be asked, so delete the leader's Pod instead; %s",
			leader.Name, leader.KubernetesLease.Hint())
	case h.isWanted(leader.Identity):
		fmt.Fprint(w, output.Line(leader.Identity+" leads already"))
		return nil
	}
	next, err := h.request(ctx, r.Manager, n, leader)
	if err != nil {
		return err
	}
	h.writeResult(w, leader, next)
	if h.to != "" && !h.isWanted(next.Identity) {
		return fmt.Errorf("--to is %q, but it did not take over in time, so any candidate could lead: check that it is running and healthy", h.to)
	}
	return nil
}

// request asks the leader to step down. It returns the next leader, or a zero Leader if there is none.
func (h handover) request(ctx context.Context, m *redlock.Manager, n scan.Name, leader status.Election) (election.Leader, error) {
	switch err := election.RequestHandover(ctx, m, n.Namespace, n.Name, h.to); {
	case errors.Is(err, redlock.ErrBareLease):
		return election.Leader{}, exit.WithCode(exit.NoElection, err)
	case err != nil:
		return election.Leader{}, err
	}
	vacancy := successorWait
	if h.to != "" {
		vacancy += time.Duration(leader.Lease) * 2 / 3 // The wait covers the reservation, and the next attempt of the others.
	}
	waiting, cancel := context.WithTimeout(ctx, h.maxWait)
	defer cancel()
	next, err := awaitHandover(waiting, election.Watch(waiting, m, n.Namespace, n.Name), leader, vacancy)
	if errors.Is(err, context.DeadlineExceeded) {
		return next, fmt.Errorf("%s still leads after %v: its work has not ended, or its version cannot be asked to step down",
			leader.Identity, h.maxWait)
	}
	if err == nil && next.Identity == "" { // Watch also reports no leader when it has lost Redis.
		_, err = candidate.Read(ctx, m, n.Keys())
	}
	return next, err
}

func (h handover) writeResult(w io.Writer, old status.Election, next election.Leader) {
	switch {
	case next.Identity == "" && old.KubernetesLease.Decides():
		fmt.Fprint(w, output.Line(old.Identity+" has left Redis; "+old.KubernetesLease.Hint()))
	case next.Identity == "":
		fmt.Fprint(w, output.Line(old.Identity+" has stepped down; nobody leads"))
	default:
		fmt.Fprint(w, output.Line(fmt.Sprintf("%s has stepped down; %s leads, epoch %d", old.Identity, next.Identity, next.Epoch)))
	}
	if !h.isWanted(next.Identity) && willTakeBack(old, next) {
		fmt.Fprint(w, output.Line(fmt.Sprintf(
			"%s will take the lease back in about %v, because its priority is higher (%d against %d); name the next leader with --to to prevent that",
			old.Identity, old.Lease, old.Priority, next.Priority)))
	}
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
