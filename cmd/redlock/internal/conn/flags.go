package conn

import (
	"errors"
	"flag"
	"os"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/ndyakov/go-redlock/connect"
	"github.com/ndyakov/go-redlock/internal/textfile"
)

// Flags are the flags for the connection to Redis.
type Flags struct {
	config   connect.Config
	embedded bool
}

// AddTo adds f to the flags of a command.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	f.config.Manager.OperationTimeout = 500 * time.Millisecond
	var shared flag.FlagSet
	f.config.BindFlags(&shared, "")
	shared.Lookup("redis").Usage += " (default " + defaultAddress + ")"
	flags.AddGoFlagSet(&shared)
	flags.BoolVar(&f.embedded, "embedded", false, "start a Redis in this process, to try the command out")
}

const defaultAddress = "localhost:6379"

// CheckCommandLine refuses a password on the command line, which every user of the machine can read. It is called before
// other sources have set the flags. They cannot set --redis if the command line has --embedded, and the other way round.
func (f *Flags) CheckCommandLine(flags *pflag.FlagSet) error {
	if f.embedded {
		flags.Lookup("redis").Changed = true
	} else if len(f.config.Addresses) > 0 {
		flags.Lookup("embedded").Changed = true
	}
	if slices.ContainsFunc(f.config.Addresses, connect.HasPassword) {
		return errors.New("--redis has a password on the command line, where every user of this machine can read it: " +
			"use REDLOCK_PASSWORD or --password-file, or give the URL in REDLOCK_REDIS")
	}
	return nil
}

// PreferPasswordVariables keeps the configuration file from replacing a password from the environment. It is called before the file
// is read.
func (f *Flags) PreferPasswordVariables(flags *pflag.FlagSet) {
	for _, name := range []string{"password", "sentinel-password"} {
		if os.Getenv(textfile.Variable(name)) != "" {
			flags.Lookup(name + "-file").Changed = true
		}
	}
}

// DropRepeated keeps one of each address.
func (f *Flags) DropRepeated() {
	f.config.Addresses = slices.Compact(slices.Sorted(slices.Values(f.config.Addresses)))
}
