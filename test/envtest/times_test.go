//go:build envtest

package envtest

import (
	"fmt"
	"slices"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/table"
)

// times are printed after all tests.
var times handovers

type handovers struct{ table.Table }

// add adds a row with the measured handovers, and returns their median.
func (h *handovers) add(lock, how string, d durations, measured []time.Duration) (median time.Duration) {
	slices.Sort(measured)
	median = measured[len(measured)/2]
	h.Add(fmt.Sprintf("| %-17s | %-56s | %3v / %3v / %5v | %2d | %9s | %9s | %9s |",
		lock, how, d.Lease, d.Renew, d.Retry, len(measured), ms(measured[0]), ms(median), ms(measured[len(measured)-1])))
	return median
}

func ms(d time.Duration) string { return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond)) }

func (h *handovers) print() {
	titles := fmt.Sprintf("| %-17s | %-56s | %-17s | %2s | %9s | %9s | %9s |",
		"lock", "from ... to the next leader's work", "lease/renew/retry", "n", "least", "median", "most")
	h.Print("", titles, "|---|---|---|---|---|---|---|")
}
