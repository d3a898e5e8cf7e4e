// Package exit has the exit codes of the command, and the errors that carry them.
package exit

import (
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/redlock"
)

// The exit codes, in addition to those of a command that redlock ran. 64 to 78 are from sysexits.h.
const (
	OK          = 0
	Failure     = 1
	Usage       = 64
	NoElection  = 65
	Unreachable = 69
	NotAcquired = 75
	Lost        = 79
	TimeLimit   = 124 // The program timeout has the same code.
)

// exitError is an error with an exit code.
type exitError struct {
	error
	code int
}

func (e exitError) Unwrap() error { return e.error }

// Status is the exit code of a command that has run, or of a signal. redlock prints no message for it.
type Status int

func (e Status) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

func IsStatus(err error) bool { return errors.As(err, new(Status)) }

// WithCode gives an error an exit code.
func WithCode(code int, err error) error { return exitError{err, code} }

// UsageError marks an error in the flags, arguments or settings.
func UsageError(err error) error { return WithCode(Usage, err) }

// Code returns the exit code for err.
func Code(err error) int {
	var e exitError
	var status Status
	switch {
	case err == nil:
		return OK
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &e):
		return e.code
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, redlock.ErrInconclusive):
		return Unreachable
	default:
		return Failure
	}
}
