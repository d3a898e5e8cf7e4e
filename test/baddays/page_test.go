//go:build envtest

package baddays

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/discovery"

	"github.com/ndyakov/go-redlock/internal/testkit/apiserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// These differ from the marks of hack/bench, which rewrites other parts of the same page.
const beginMark, endMark = "<!-- bad-days: begin -->", "<!-- bad-days: end -->"

func isComplete(results []*result) bool {
	for _, r := range results {
		for _, s := range r.table.setups {
			if _, isMeasured := r.outcome(s); r.hasCell(s) && !isMeasured {
				return false
			}
		}
	}
	return true
}

// describe gives the times of a cell, and whatever else has gone wrong.
func (r *result) describe(o outcome) string {
	switch {
	case r.answer != nil:
		return o.answer
	case o.took > 0:
		return formatDuration(o.took) + o.details()
	case r.table.showsNoWork:
		return formatDuration(o.noWork) + o.details()
	case r.hasPeriodicObject:
		return formatDuration(o.newObject) + " / " + formatDuration(o.failingObject) + o.details()
	}
	return formatDuration(o.newObject) + o.details()
}

func (c cost) details() (text string) {
	switch {
	case c.exits == 1:
		text += ", 1 exit"
	case c.exits > 1:
		text += fmt.Sprintf(", %d exits", c.exits)
	}
	if c.wasNotReady {
		text += ", not ready"
	}
	if c.hasStaleEpoch {
		text += ", **an epoch out of order**"
	}
	if c.twoLeaders > 0 {
		text += ", **two leaders for " + formatDuration(c.twoLeaders) + "**"
	}
	if c.remark != "" {
		text += "; " + c.remark
	}
	return text
}

func formatDuration(d time.Duration) string {
	switch {
	case d == never:
		return "**not seen**"
	case d == 0:
		return "0 s"
	case d < time.Second:
		return fmt.Sprintf("%.0f ms", d.Seconds()*1000)
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func (r *result) cellText(s setup) string {
	switch o, isMeasured := r.outcome(s); {
	case isMeasured:
		return r.describe(o)
	case r.hasCell(s):
		return "not measured"
	}
	return "–"
}

func describeMachine(t *testing.T, server *apiserver.Server, loadBefore string) string {
	client, err := discovery.NewDiscoveryClientForConfig(server.Config)
	must.Succeed(t, err)
	kubernetes, err := client.ServerVersion()
	must.Succeed(t, err)
	return fmt.Sprintf("Measured on %s, on %s/%s with %d cores, with Go %s, %s and kube-apiserver %s.\n"+
		"The load average was %s before the run and %s after it.\n",
		time.Now().Format(time.DateOnly), runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), strings.TrimPrefix(runtime.Version(), "go"),
		redistest.Start(t).Description(), kubernetes.GitVersion, loadBefore, loadAverage())
}

// loadAverage returns that of the last minute, on Linux.
func loadAverage() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	minute, _, _ := strings.Cut(string(text), " ")
	return minute
}

// publish writes the tables of the manual to page, and the others to details. Each file also says on which machine they were measured.
func publish(page, details string, results []*result, machine string) error {
	var inManual, others []*result
	for _, r := range results {
		if r.table.isInManual {
			inManual = append(inManual, r)
		} else {
			others = append(others, r)
		}
	}
	return errors.Join(rewrite(page, formatTables(inManual)+"\n"+machine), rewrite(details, formatTables(others)+"\n"+machine))
}

// rewrite replaces what is between the marks in file.
func rewrite(file, text string) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, begins := strings.Cut(string(page), beginMark)
	_, after, ends := strings.Cut(rest, endMark)
	if !begins || !ends {
		return fmt.Errorf("%s has no line %q before a line %q", file, beginMark, endMark)
	}
	return os.WriteFile(file, []byte(before+beginMark+"\n\n"+text+"\n"+endMark+after), 0o644)
}
