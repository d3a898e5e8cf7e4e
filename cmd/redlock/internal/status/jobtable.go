package status

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/internal/runs"
)

// writeJobs writes the table of jobs. Each has a LastRun.
func writeJobs(w io.Writer, c columns, jobs []Election) {
	fmt.Fprint(w, c.line("NAMESPACE", "JOB", "STATE", "NEXT RUN", "LAST RUN", "ON", "TOOK", "RESULT"))
	for _, s := range jobs {
		last, took, result := s.LastRun, "-", output.JoinLines(s.LastRun.Result)
		if !last.End.IsZero() {
			took = output.Seconds(last.End.Sub(last.Start)).String()
		}
		if result == string(runs.Running) { // The column STATE says so already.
			result = "-"
		}
		fmt.Fprint(w, c.line(s.Namespace, s.Name, s.jobState(), describeTime(last.NextRun), describeTime(last.Start), cmp.Or(last.Identity, "-"), took, result))
	}
}

// jobState says what a job does now.
func (s Election) jobState() string {
	var states []string
	if s.LastRun.IsRunning {
		states = append(states, "running")
		if s.RenewalsMissed > 0 {
			states = append(states, "not renewed")
		}
	}
	if s.LastRun.IsSuspended {
		states = append(states, "suspended")
	}
	if s.LastRun.IsTriggered {
		states = append(states, "triggered")
	}
	return cmp.Or(strings.Join(states, ", "), "idle")
}

// describeTime returns the local time and its distance from now, or "-" for the zero time.
func describeTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	local := t.Local().Format(time.DateTime)
	if left := time.Until(t); left > 0 {
		return fmt.Sprintf("%s (in %s)", local, duration.HumanDuration(left))
	}
	return fmt.Sprintf("%s (%s ago)", local, duration.HumanDuration(time.Since(t)))
}
