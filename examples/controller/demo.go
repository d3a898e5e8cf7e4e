// Delete this file in your copy. The operator does not need it.

package main

import (
	"os"

	"github.com/ndyakov/go-redlock/examples/internal/controllerdemo"
)

// The demo runs instead of the operator if there are no arguments, or if the first one is "demo".
func init() {
	if len(os.Args) == 1 || os.Args[1] == controllerdemo.Subcommand {
		os.Exit(controllerdemo.Main(os.Args[1:]))
	}
}
