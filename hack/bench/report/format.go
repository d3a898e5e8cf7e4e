package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Unit says how a value is written.
type Unit string

// The units.
const (
	Time     Unit = "time"  // nanoseconds
	Times    Unit = "times" // of the floor
	Count    Unit = "count" // a whole number
	Fraction Unit = "fraction"
	Bytes    Unit = "bytes"
	Percent  Unit = "percent"
)

// Format writes a value in its unit.
func (u Unit) Format(v float64) string {
	switch u {
	case Time:
		switch d := time.Duration(v); {
		case d < time.Millisecond:
			return fmt.Sprintf("%.0f us", v/1e3)
		case d < time.Second:
			return fmt.Sprintf("%.*f ms", digits(v/1e6), v/1e6)
		default:
			return fmt.Sprintf("%.*f s", digits(v/1e9), v/1e9)
		}
	case Times:
		return fmt.Sprintf("%.*fx", min(digits(v)+1, 2), v)
	case Bytes:
		if v < 10<<10 {
			return fmt.Sprintf("%.1f KiB", v/1024)
		}
		if v < 10<<20 {
			return fmt.Sprintf("%.0f KiB", v/1024)
		}
		return fmt.Sprintf("%.0f MiB", v/(1<<20))
	case Percent:
		return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0") + "%"
	case Fraction:
		return fmt.Sprintf("%.*f", digits(v), v)
	default:
		return fmt.Sprintf("%.0f", v)
	}
}

// digits returns the number of useful decimal places.
func digits(v float64) int {
	switch {
	case v < 1:
		return 2
	case v < 10:
		return 1
	default:
		return 0
	}
}

// row writes the metrics of a contender in the order of the columns.
func (s *Scenario) row(c *Contender) []string {
	var cells []string
	for _, column := range s.Columns {
		v, found := c.Metrics[column.Head]
		switch {
		case found:
			cells = append(cells, column.Unit.Format(v))
		case c.Error != "":
			cells = append(cells, "failed")
		default:
			cells = append(cells, "")
		}
	}
	return cells
}

// WriteText writes a scenario for a terminal.
func (s *Scenario) WriteText(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	heads := []string{s.Name}
	for _, c := range s.Columns {
		heads = append(heads, c.Head)
	}
	_, _ = fmt.Fprintln(t, strings.Join(heads, "\t")) // Flush reports an error
	for _, c := range s.Contenders {
		_, _ = fmt.Fprintln(t, strings.Join(append([]string{"  " + c.Name}, s.row(c)...), "\t"))
		if c.Error != "" {
			_, _ = fmt.Fprintln(t, "    "+strings.ReplaceAll(c.Error, "\n", " "))
		}
	}
	_, _ = fmt.Fprintln(t)
	return t.Flush()
}
