// Package cronjob runs scheduled jobs on one of several replicas, once for each tick, through deployments and outages.
//
// A tick is known by its scheduled time, and Redis keeps the last run. So neither the clocks of the replicas nor their
// start times matter. Each run has a lease of its own, so runs of a job do not overlap.
//
// A tick runs again if the end of its run was not recorded, and a paused process can write after its lease has ended. For effects
// that must happen exactly once, store the tick and the fencing token in the same transaction. docs/cron.md has all rules.
package cronjob

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/runs"
	"github.com/ndyakov/go-redlock/redlock"
)

// Schedule gives the ticks of a job. Use Parse or Every, or write your own.
type Schedule interface {
	// Next returns the first tick after a time, or the zero Time if there is none. It must not depend on anything else.
	Next(time.Time) time.Time
}

// Every is a Schedule that ticks at an interval, counted from the first start of the job on any replica.
type Every time.Duration

// Next implements Schedule.
func (e Every) Next(t time.Time) time.Time { return t.Add(time.Duration(e)) }

// Job is a function and its schedule. Name, Schedule and Run are required.
type Job struct {
	// Name identifies the job on all replicas.
	Name string

	Schedule Schedule

	// TimeZone is that of the times that Schedule and Run get. Give all replicas the same. Default: time.Local.
	TimeZone *time.Location

	// Run does the work of the tick that was scheduled for this time. fence is higher for each run: send it with every write. The
	// context ends when the lease is lost (with election.ErrLost), by Stop (with ErrStopped), at the Timeout, and after the
	// TerminationGracePeriod. A run that fails or panics is not repeated without Retries, and the text of its error is stored in Redis.
	Run func(ctx context.Context, scheduled time.Time, fence uint64) error

	// StartingDeadline is how late a tick may begin. Of several that are due, only the latest runs. Default: 1h.
	StartingDeadline time.Duration

	// Timeout ends the context of a run. The lease is held until Run has returned: see Scheduler.Check. Default: none.
	Timeout time.Duration

	// BackoffLimit is how often a tick is taken over after its process has died, stopped or lost the lease. Default: 3.
	BackoffLimit int

	// AtMostOnce counts such a tick as failed instead.
	AtMostOnce bool

	// Retries is how often a run that has failed is repeated, with the same tick. Retries end when a later tick runs. Default: 0.
	Retries int

	// RetryDelay is the time before the first retry. It doubles with each further one, to 32 times as much at most. Default: 10s.
	RetryDelay time.Duration

	// Spread delays every run by the same part of this time, which follows from the job's name. Then many jobs with one schedule do not
	// begin together. Run still gets the tick, and the StartingDeadline counts from the end of the delay. Default: none.
	Spread time.Duration

	// Since is when the job came to exist, such as the creation time of its resource. What a former job with this name has run or
	// missed before then does not count. Give all replicas the same. Optional.
	Since time.Time

	// Suspend skips the ticks, which do not count as missed. A run that has begun ends normally. Give all replicas the same.
	Suspend bool
}

// Config configures a Scheduler. Only Manager is required.
type Config struct {
	Manager *redlock.Manager

	// Namespace keeps the jobs of different programs apart.
	Namespace string

	// Identity is the name of this replica in the runs of a job. Default: the host's, with some random letters.
	Identity string

	// LeaseDuration is the time after which the run of a process that has died is taken over. An outage of Redis may end a run if
	// it lasts for two thirds of that. Default: 30s.
	LeaseDuration time.Duration

	// TerminationGracePeriod is how long runs may continue after the Scheduler was told to stop. Default: 20s.
	TerminationGracePeriod time.Duration

	// FenceFloor returns a number that the next fencing token of a job must exceed. See redlock.WithFenceFloor.
	FenceFloor func(ctx context.Context, job string) (uint64, error)

	// OnChange is called with the name of a job whose Status may have changed, on whichever replica: when a run begins or ends, when
	// the job is suspended, resumed, triggered or rescheduled, and when its Problem changes. Use it to wake a reconciler. Calls come
	// one after the other while Run runs, and delay no job. Each must return when ctx ends.
	OnChange func(ctx context.Context, job string)

	// Logger gets failed runs and missed ticks as errors, and each run at level 1. Default: the logger of package slog.
	Logger logr.Logger

	// Registerer gets the metrics while Run runs. Default: no metrics.
	Registerer prometheus.Registerer
}

func (c *Config) complete() error {
	c.Identity = cmp.Or(c.Identity, candidate.DefaultJobIdentity())
	c.LeaseDuration = cmp.Or(c.LeaseDuration, candidate.DefaultJobLeaseDuration)
	c.TerminationGracePeriod = cmp.Or(c.TerminationGracePeriod, 20*time.Second)
	if c.Logger.IsZero() {
		c.Logger = logr.FromSlogHandler(slog.Default().Handler())
	}
	switch _, err := candidate.NewKeys(c.Namespace, "any"); {
	case err != nil:
		return err
	case !isTidy(c.Namespace):
		return invalid("Namespace", strconv.Quote(c.Namespace), "it must be valid UTF-8 without white space around it")
	case c.Manager == nil:
		return invalid("Manager", "nil", "give that of the Redis that all replicas share")
	case len(c.Identity) > 1024:
		return invalid("Identity", fmt.Sprint(len(c.Identity), " bytes long"), "at most 1024 are stored")
	case c.LeaseDuration < 10*time.Millisecond || c.LeaseDuration > redlock.MaxExpiry:
		return invalid("LeaseDuration", c.LeaseDuration.String(), "it must be from 10ms to 100 years")
	case c.TerminationGracePeriod < 0:
		return invalid("TerminationGracePeriod", c.TerminationGracePeriod.String(), "it must not be negative")
	}
	return nil
}

func (c *Config) settings() runs.Settings {
	return runs.Settings{Manager: c.Manager, Namespace: c.Namespace, Identity: c.Identity, Expiry: c.LeaseDuration, FenceFloor: c.FenceFloor}
}

const maxDelay = 366 * 24 * time.Hour

func (j *Job) complete() error {
	switch _, err := candidate.NewKeys("", j.Name); {
	case err != nil:
		return err
	case !isTidy(j.Name):
		return invalid("Name", strconv.Quote(j.Name), "it must be valid UTF-8 without white space around it")
	case j.Schedule == nil:
		return invalid("Schedule", "nil", "give Every, or the result of Parse")
	case j.Run == nil:
		return invalid("Run", "nil", "give the function of the job")
	case j.StartingDeadline != 0 && j.StartingDeadline < time.Second:
		return invalid("StartingDeadline", j.StartingDeadline.String(), "it must be at least 1s")
	case j.Timeout != 0 && j.Timeout < time.Millisecond:
		return invalid("Timeout", j.Timeout.String(), "it must be at least 1ms")
	case j.BackoffLimit < 0 || j.BackoffLimit > 0 && j.AtMostOnce:
		return invalid("BackoffLimit", strconv.Itoa(j.BackoffLimit), "give a positive number, or AtMostOnce")
	case j.Retries < 0 || j.Retries > 0 && j.AtMostOnce:
		return invalid("Retries", strconv.Itoa(j.Retries), "give a positive number, or AtMostOnce")
	case j.RetryDelay != 0 && (j.RetryDelay < time.Millisecond || j.RetryDelay > maxDelay):
		return invalid("RetryDelay", j.RetryDelay.String(), "it must be from 1ms to a year")
	case j.Spread < 0 || j.Spread > maxDelay:
		return invalid("Spread", j.Spread.String(), "it must be from 0 to a year")
	}
	j.RetryDelay = cmp.Or(j.RetryDelay, 10*time.Second)
	j.TimeZone, j.StartingDeadline = cmp.Or(j.TimeZone, time.Local), cmp.Or(j.StartingDeadline, time.Hour)
	if !j.AtMostOnce {
		j.BackoffLimit = cmp.Or(j.BackoffLimit, 3)
	}
	first := j.Schedule.Next(time.Now().Round(0).In(j.TimeZone))
	if second := j.Schedule.Next(first); !first.IsZero() && !second.IsZero() && second.Sub(first) < time.Millisecond {
		return invalid("Schedule", fmt.Sprintf("%T(%[1]v)", j.Schedule), "its ticks must be at least a millisecond apart")
	}
	return nil
}

func isTidy(name string) bool { return strings.TrimSpace(name) == name && utf8.ValidString(name) }

func invalid(field, value, remedy string) error {
	return fmt.Errorf("%s is %s: %s", field, value, remedy)
}
