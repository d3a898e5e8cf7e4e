//go:build !linux && !darwin

package main

import (
	"context"
	"errors"
)

func run(context.Context, *globals, runOptions, string, []string) error {
	return errors.New("redlock run works on Linux and macOS only: it needs to see, and to end, all processes that the command has started")
}

func runWatchdog() bool { return false }

func reapInContainer() (stop func()) { return func() {} }
