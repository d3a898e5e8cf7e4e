// Command redlock elects one machine that runs a program, in any language, and shows who leads.
package main

import "os"

func main() {
	if runWatchdog() {
		return
	}
	ctx, signals := untilSignal()
	os.Exit(execute(ctx, signals, os.Args[1:], os.Stdout, os.Stderr))
}
