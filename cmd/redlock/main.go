// Command redlock elects one machine that runs a program, in any language, and shows who leads.
package main

import (
	"os"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/interrupt"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/runner"
)

func main() {
	if runner.RunWatchdog() {
		return
	}
	ctx, signals := interrupt.UntilSignal()
	os.Exit(execute(ctx, signals, os.Args[1:], os.Stdout, os.Stderr))
}
