// Command bench compares this library with hand-written Redis commands, other lock libraries, etcd and Kubernetes Leases, in one
// run, with its own servers.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/ndyakov/go-redlock/hack/bench/measure"
	"github.com/ndyakov/go-redlock/hack/bench/report"
	"github.com/ndyakov/go-redlock/hack/bench/scenario"
	"github.com/ndyakov/go-redlock/hack/bench/servers"
)

func main() {
	log.SetFlags(0)
	args := os.Args[1:]
	if serves, err := serve(args); serves {
		exitWith(err)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	o, err := parse(args)
	if err == nil {
		err = compare(ctx, o)
	}
	exitWith(err)
}

func exitWith(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// serve runs the task of a child process. It returns false in the main process.
func serve(args []string) (bool, error) {
	switch {
	case len(args) == 1 && args[0] == "measure":
		return true, measure.Serve(os.Stdin, os.Stdout)
	case len(args) > 1 && args[0] == "keep":
		return true, servers.Keep(os.Stdin, os.Stdout, args[1:])
	}
	return false, nil
}

// options are those of the command line.
type options struct {
	chosen  *regexp.Regexp
	size    scenario.Size
	check   bool
	page    string
	details string
}

const (
	fullRounds  = scenario.FullTurns
	shortRounds = 11
)

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	pattern := flags.String("run", "", "measure only the scenarios whose name matches this `regexp`")
	only := flags.String("only", "", "measure only the contenders whose name matches this `regexp`")
	flags.IntVar(&o.size.Turns, "rounds", 0, fmt.Sprintf("how many rounds of what is measured in short turns (default %d, short %d); the others follow in proportion", fullRounds, shortRounds))
	flags.BoolVar(&o.size.Short, "short", false, "measure all of it in a few minutes")
	flags.BoolVar(&o.check, "check", false, fmt.Sprintf("fail when a scenario misses a limit by more than half in each of %d runs", mostRuns))
	flags.StringVar(&o.page, "page", "", "write the tables for users into this Markdown `file`, between its marks, and results.json into the folder of its name")
	flags.StringVar(&o.details, "details", "", "with -page, write the other tables into this Markdown `file`")
	flags.StringVar(&o.size.Profiles, "profile", "", "write the CPU and allocation profiles of every contender to this `folder`")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("what is %q? There are only flags: -help lists them", flags.Arg(0))
	}
	if (o.page == "") != (o.details == "") {
		return o, errors.New("two files show the same results: give both -page and -details")
	}
	if o.page != "" && o.size.Short {
		return o, errors.New("a page has full results: -page does not go with -short")
	}
	if *only != "" {
		if o.page != "" || o.check {
			return o, errors.New("limits compare the contenders of one run: -only does not go with -page or -check")
		}
		if o.size.Only, err = regexp.Compile(*only); err != nil {
			return o, err
		}
	}
	if o.size.Turns <= 0 {
		o.size.Turns = fullRounds
		if o.size.Short {
			o.size.Turns = shortRounds
		}
	}
	o.chosen, err = regexp.Compile(*pattern)
	return o, err
}

// compare measures the chosen scenarios, and writes the requested output.
func compare(ctx context.Context, o options) error {
	results := &report.Report{Environment: report.Look()}
	var order []string
	for _, s := range scenario.All() {
		order = append(order, s.Name)
		if !o.chosen.MatchString(s.Name) || len(s.Chosen(o.size)) == 0 {
			continue
		}
		if err := measureOne(ctx, s, o, results); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	if len(results.Scenarios) == 0 {
		return errors.New("no scenario has such a name and such a contender")
	}
	if o.size.Only == nil { // limits compare contenders
		if err := results.WriteVerdicts(os.Stdout); err != nil {
			return err
		}
	}
	if o.page != "" {
		if err := results.UpdatePages(o.page, o.details, order); err != nil {
			return err
		}
	}
	if o.check && slices.ContainsFunc(order, results.Failed) {
		return errors.New("a limit is missed by more than half")
	}
	return nil
}

// mostRuns is how often -check measures a scenario that misses a limit.
const mostRuns = 4

// measureOne adds the results of a scenario. With -check it repeats a scenario that fails: other load on the machine fails one run,
// and a fault of the library fails all.
func measureOne(ctx context.Context, s *scenario.Scenario, o options, results *report.Report) error {
	for run := 1; ; run++ {
		begin := time.Now()
		result, err := s.Run(ctx, o.size)
		if err != nil {
			return err
		}
		fmt.Printf("%s (%.0f s)\n", s.Name, time.Since(begin).Seconds())
		results.Add(result)
		if err := result.WriteText(os.Stdout); err != nil || !o.check || !results.Failed(s.Name) || run == mostRuns {
			return err
		}
		fmt.Printf("%s misses a limit: once more\n\n", s.Name)
	}
}
