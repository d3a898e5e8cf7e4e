//go:build servers

package servers

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/table"
)

// figures are printed when all tests are over.
var figures table.Table

func printFigures() {
	figures.Print("| what fails, on "+serverVersion()+" | candidates | lease/renew/retry | terms | epochs | two leaders | without a leader | back after the server | next handover |",
		"|---|---|---|---|---|---|---|---|---|")
}

// row describes the effect of a failure so far, in all columns but the last.
func (c *contest) row(failed, back time.Time) string {
	h := c.judge.history()
	return fmt.Sprintf("| %s | %s | %v | %d | %d to %d | %s | %s | %s |", c.fault, c.kind, c.durations, len(h), h[0].Epoch, h[len(h)-1].Epoch,
		inMilliseconds(c.judge.longestOverlap()), inMilliseconds(c.judge.longestGap(failed)), inMilliseconds(ledAfter(h, back)))
}

// record adds a row to the table, with the duration of the next handover, or -1.
func (c *contest) record(row string, handover time.Duration) {
	c.t.Helper()
	row += " " + inMilliseconds(handover) + " |"
	c.t.Log(row)
	figures.Add(row)
}

// ledAfter returns the time from back until there was a leader: 0 if there was one at that moment, -1 if there was none later.
func ledAfter(h []term, back time.Time) time.Duration {
	after := time.Duration(-1)
	for _, t := range h {
		if d := max(0, t.From.Sub(back)); t.To.After(back) && (after < 0 || d < after) {
			after = d
		}
	}
	return after
}

// serverVersion is the version of the servers: "Redis 8.0.2", from "Redis server v=8.0.2 sha=...".
func serverVersion() string {
	binary := cmp.Or(os.Getenv("REDIS_SERVER"), os.Getenv("VALKEY_SERVER"), "redis-server")
	said, err := exec.Command(binary, "--version").Output()
	words := strings.Fields(string(said))
	if err != nil || len(words) < 3 {
		return binary
	}
	return words[0] + " " + strings.TrimPrefix(words[2], "v=")
}

// inMilliseconds formats a duration for the table, "-" for none.
func inMilliseconds(d time.Duration) string {
	if d < 0 {
		return "-"
	}
	return fmt.Sprintf("%d ms", d.Milliseconds())
}
