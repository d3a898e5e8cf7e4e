//go:build !linux && !darwin

package runner

import (
	"context"
	"errors"
)

func Run(context.Context, Config) error {
	return errors.New("redlock run works on Linux and macOS only: it needs to see, and to end, all processes that the command has started")
}

func RunWatchdog() bool { return false }

func ReapInContainer() (stop func()) { return func() {} }
