// Package runner runs a command while this process leads an election. It is the work behind redlock run.
package runner

import (
	"fmt"
	"io"
	"time"

	"github.com/go-logr/logr"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/settings"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// DefaultWithin is the default of --within.
const DefaultWithin = 30 * time.Second

// Options are the flags of redlock run.
type Options struct {
	Once, NoWait  bool
	ProofOfDeath  bool
	Within, Wait  time.Duration
	Identity      string
	Priority      settings.Priority
	HealthURL     string
	LeaseDuration time.Duration
	Grace         time.Duration
	TimeLimit     time.Duration
}

// Config says what to run, in which election, and where to report.
type Config struct {
	Options
	Namespace, Name string // The caller has validated both.
	Args            []string

	RedisFlags *conn.Flags
	Signals    *interrupt.Router
	Log        logr.Logger
	Stderr     io.Writer
}

// Validate names the first flag whose value is wrong.
func (o *Options) Validate() error {
	switch {
	case o.LeaseDuration < time.Second:
		return fmt.Errorf("--lease-duration is %v: it must be at least 1s, so that a busy machine can end the command in time", o.LeaseDuration)
	case o.Within < 0:
		return fmt.Errorf("--within is %v: it must not be negative", o.Within)
	case o.Within > runs.Keep:
		return fmt.Errorf("--within is %v: it must be at most %v, because Redis keeps the last run for that time", o.Within, runs.Keep)
	case o.Wait < 0 || o.Wait > 0 && (!o.Once || o.NoWait):
		return fmt.Errorf("--wait is %v: it must be positive, with --once and without --no-wait", o.Wait)
	case o.Grace < 0:
		return fmt.Errorf("--grace is %v: it must not be negative", o.Grace)
	case o.TimeLimit < 0:
		return fmt.Errorf("--time-limit is %v: it must not be negative", o.TimeLimit)
	case o.TimeLimit > 0 && !o.Once && !o.NoWait:
		return fmt.Errorf("--time-limit is %v: it needs --once, without which the command runs again and again", o.TimeLimit)
	case o.Priority != 0 && (o.Once || o.NoWait):
		return fmt.Errorf("--priority is %d: with --once or --no-wait it must be 0, because it would interrupt a run on another machine", o.Priority)
	}
	return o.Priority.Validate()
}
