package output

import (
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// columnGap is the number of spaces after the widest cell of a column.
const columnGap = 2

// align replaces the tabs in a text with spaces, so that the cells of adjacent lines form columns. Package text/tabwriter does the same,
// but counts every character as one column of the terminal.
func align(text string) string {
	var rows [][]string
	for row := range strings.Lines(text) {
		rows = append(rows, strings.Split(row, "\t"))
	}
	padColumns(rows, 0)
	var aligned strings.Builder
	for _, cells := range rows {
		aligned.WriteString(strings.Join(cells, ""))
	}
	return aligned.String()
}

// padColumns pads a column and those after it. The last cell of a row belongs to no column, so a row that ends there separates two tables.
func padColumns(rows [][]string, column int) {
	for len(rows) > 0 {
		height, widest := 0, 0
		for ; height < len(rows) && column < len(rows[height])-1; height++ {
			widest = max(widest, displayWidth(rows[height][column]))
		}
		for _, cells := range rows[:height] {
			cells[column] += strings.Repeat(" ", widest+columnGap-displayWidth(cells[column]))
		}
		padColumns(rows[:height], column+1)
		rows = rows[max(height, 1):]
	}
}

// displayWidth returns how many columns of a terminal a printable text takes.
func displayWidth(text string) (columns int) {
	for _, r := range text {
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.In(r, unicode.Mn, unicode.Me): // An accent shares the column of its letter.
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}
	return columns
}
