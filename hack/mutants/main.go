// Command mutants checks that the tests find errors. It breaks the library in one place at a time, and expects the simulation or
// the named tests to fail. It does not change the sources: an overlay replaces the broken file for one test binary (go test -c
// -overlay). It exits with 1 if a broken variant is not found.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"text/tabwriter"
	"time"
)

// result is the result for one mutant.
type result struct {
	mutant
	where, fault string // it was found
	err          error  // it was not, and why
	took         time.Duration
}

func main() {
	only := flag.String("only", "", "run the mutants whose name, file or tests contain this")
	jobs := flag.Int("jobs", runtime.NumCPU(), "how many to hunt for at a time")
	isCheck := flag.Bool("check", false, "only check that the text of each mutant is in the sources, and its test in the gate")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	var chosen []mutant
	for _, m := range mutants {
		if strings.Contains(m.name+"\n"+m.file+"\n"+m.by, *only) {
			chosen = append(chosen, m)
		}
	}
	err := checkTexts(chosen)
	if err == nil && !*isCheck {
		err = checkTests(ctx, chosen)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if *isCheck {
		return
	}
	results := huntAll(ctx, chosen, *jobs)
	if found := report(results); found < len(results) || found == 0 {
		os.Exit(1)
	}
}

// huntAll tests as many mutants at a time as there are jobs.
func huntAll(ctx context.Context, chosen []mutant, jobs int) []*result {
	var wg sync.WaitGroup
	results := make([]*result, len(chosen))
	places := make(chan struct{}, max(jobs, 1))
	for i, m := range chosen {
		places <- struct{}{}
		wg.Go(func() {
			begin := time.Now()
			r := &result{mutant: m}
			r.where, r.fault, r.err = m.hunt(ctx)
			r.took = time.Since(begin)
			results[i] = r
			verdict := "found"
			if r.err != nil {
				verdict = "NOT FOUND"
			}
			fmt.Fprintf(os.Stderr, "%s: %s in %.0fs\n", r.name, verdict, r.took.Seconds())
			<-places
		})
	}
	wg.Wait()
	return results
}

// report prints the table, and returns the number of mutants that were found.
func report(results []*result) (found int) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "broken variant\tfound by\ttime\tfault")
	for _, r := range results {
		where, what := r.where, r.fault
		if r.err == nil {
			found++
		} else {
			where, what = "NOT FOUND by "+r.by, r.err.Error()
		}
		fmt.Fprintf(w, "%s\t%s\t%.1fs\t%s\n", r.name, where, r.took.Seconds(), what)
	}
	_ = w.Flush()
	fmt.Printf("%d of %d broken variants found\n", found, len(results))
	return found
}
