// Package table collects the measurements of parallel tests, which TestMain prints at the end.
package table

import (
	"fmt"
	"slices"
	"sync"
)

// Table is safe for concurrent use.
type Table struct {
	mu   sync.Mutex
	rows []string
}

// Add adds a row.
func (t *Table) Add(row string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows = append(t.rows, row)
}

// Print prints the lines of the header and the sorted rows, if there are any.
func (t *Table) Print(header ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.rows) == 0 {
		return
	}
	slices.Sort(t.rows)
	for _, line := range slices.Concat(header, t.rows) {
		fmt.Println(line)
	}
}
