package controllerdemo

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/ndyakov/go-redlock/connect"
)

const usage = `Three controller-runtime managers compete for a Redis lease.

  go run ./examples/controller
      Starts an embedded Redis and three replicas. The first leader is stopped, and the second is killed. Each successor has a
      higher epoch, and a write under an old epoch is refused. Exits with 0 if all of that happened.

  go run ./examples/controller demo --redis localhost:6379
  go run ./examples/controller demo --redis localhost:6381,localhost:6382,localhost:6383
      The same on a Redis of yours, or on three or more independent ones (Redlock). The demo uses keys of its own
      and removes them. REDIS_USERNAME and REDIS_PASSWORD are the credentials, if any are needed.

  go run ./examples/controller demo --once=false
      Keeps the replicas running, and starts those again that end: kill the leader by hand and watch.

Flags:
`

// options are the flags.
type options struct {
	args       []string // The replicas get these arguments too.
	connection connect.Config
	once       bool
	replicas   int
	name       string
	verbose    bool
}

func parse(args []string, help io.Writer) (options, error) {
	if len(args) > 0 && args[0] == Subcommand {
		args = args[1:]
	}
	o := options{args: args}
	f := flag.NewFlagSet(Subcommand, flag.ContinueOnError)
	o.connection.User, o.connection.Password = os.Getenv("REDIS_USERNAME"), os.Getenv("REDIS_PASSWORD")
	o.connection.BindFlags(f, "redis")
	f.BoolVar(&o.once, "once", true, "end when the demo has been shown")
	f.IntVar(&o.replicas, "replicas", 3, "how many replicas the demo starts; at least three with --once")
	f.StringVar(&o.name, "name", "example-controller", "`name` of the lease; the demo adds some random letters")
	f.BoolVar(&o.verbose, "verbose", false, "show the logs of the replicas")
	f.SetOutput(io.Discard)
	err := f.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(help, usage)
		f.SetOutput(help)
		f.PrintDefaults()
	}
	if err != nil {
		return o, err
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q: there are flags only", f.Arg(0))
	}
	return o, o.validate()
}

func (o options) validate() error {
	switch {
	case o.once && o.replicas < 3:
		return fmt.Errorf("--replicas is %d: the demo stops one and kills one, and a third takes over", o.replicas)
	case o.replicas < 1:
		return fmt.Errorf("--replicas is %d: it must be at least 1", o.replicas)
	case o.connection.TLS && len(o.connection.Addresses) == 0:
		return errors.New("--redis-tls needs --redis: the embedded Redis has no TLS")
	}
	return nil
}
