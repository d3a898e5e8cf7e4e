package main

import (
	"errors"
	"fmt"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/conn"
	"github.com/ndyakov/go-redlock/redlock"
)

// The exit codes, in addition to those of a command that redlock ran. 64 to 78 are from sysexits.h.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 64
	exitNoElection  = 65
	exitUnreachable = 69
	exitNotAcquired = 75
	exitLost        = 79
	exitTimeLimit   = 124 // The program timeout has the same code.
)

// exitError is an error with an exit code.
type exitError struct {
	error
	code int
}

func (e exitError) Unwrap() error { return e.error }

// exitStatus is the exit code of a command that has run, or of a signal. redlock prints no message for it.
type exitStatus int

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

func isStatus(err error) bool { return errors.As(err, new(exitStatus)) }

func usageError(err error) error { return exitError{err, exitUsage} }

// exitCode returns the exit code for err.
func exitCode(err error) int {
	var e exitError
	var status exitStatus
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &e):
		return e.code
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, redlock.ErrInconclusive):
		return exitUnreachable
	default:
		return exitFailure
	}
}
