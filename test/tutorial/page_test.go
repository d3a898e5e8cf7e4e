//go:build tutorial

package tutorial

import (
	"fmt"
	"regexp"
	"strings"
)

// section is the part of the page under one heading.
type section struct {
	heading string
	steps   []step
}

// step is a fenced block.
type step struct {
	language string
	text     string
	file     string // the last file that the page has named before it, which a diff changes
}

var fileName = regexp.MustCompile("`([a-z/]+\\.(?:go|yaml))`")

func parsePage(page string) (sections []section) {
	var file string
	var open *step
	for line := range strings.Lines(page) {
		language, isFence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case open != nil && isFence:
			last := &sections[len(sections)-1]
			last.steps = append(last.steps, *open)
			open = nil
		case open != nil:
			open.text += line
		case isFence:
			open = &step{language: language, file: file}
		case strings.HasPrefix(line, "#"):
			sections = append(sections, section{heading: strings.Trim(line, "# \n")})
		default:
			if m := fileName.FindStringSubmatch(line); m != nil {
				file = m[1]
			}
		}
	}
	return sections
}

// applyDiff makes the changes of a diff, which are separated by "...". Each must fit in exactly one place, or a reader would
// have to guess.
func applyDiff(text, diff string) (string, error) {
	for change := range strings.SplitSeq(diff, "...\n") {
		before, after := "\n", "\n"
		for line := range strings.Lines(change) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		if n := strings.Count(text, before); n != 1 {
			return "", fmt.Errorf("the file has these lines %d times:%s", n, before)
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text, nil
}
