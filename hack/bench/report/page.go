package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The generated parts of a page begin with one of these lines, and end with endMark.
const (
	electionsMark = "<!-- bench: elections -->" // optional
	beginMark     = "<!-- bench: begin -->"
	endMark       = "<!-- bench: end -->"
)

// resultsFile has the results that the page shows. It is in the folder of the plots.
const resultsFile = "results.json"

// UpdatePage replaces the generated part of a Markdown page, and the results and plots in the folder with its name. Scenarios
// that are not in r are kept. order has the names of all scenarios.
func (r *Report) UpdatePage(file string, order []string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	dir := strings.TrimSuffix(file, filepath.Ext(file))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	shown, err := readResults(filepath.Join(dir, resultsFile))
	if err != nil {
		return err
	}
	merged, err := shown.replacedBy(r, order)
	if err != nil {
		return err
	}
	drawings := merged.drawAll()
	page, err := replacePart(string(text), beginMark, merged.markdown(filepath.Base(dir), drawings))
	if err == nil && strings.Contains(page, electionsMark) {
		page, err = replacePart(page, electionsMark, merged.electionTable())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	for name, svg := range drawings {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(svg), 0o644); err != nil {
			return err
		}
	}
	if err := merged.withoutRounds().WriteFile(filepath.Join(dir, resultsFile)); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(page), 0o644)
}

// readResults returns an empty report if there are none.
func readResults(file string) (*Report, error) {
	r := new(Report)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, r)
	}
	return r, err
}

// WriteFile writes a report as JSON.
func (r *Report) WriteFile(file string) error {
	text, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

// replacedBy returns the scenarios of both reports, in order. next has precedence. Results of different machines or versions
// cannot be combined.
func (r *Report) replacedBy(next *Report, order []string) (*Report, error) {
	merged := &Report{Environment: next.Environment}
	for _, name := range order {
		s := next.scenario(name)
		if s == nil {
			if s = r.scenario(name); s == nil {
				continue
			}
			if !r.Environment.comparable(next.Environment) {
				return nil, fmt.Errorf("%s was measured on %+v, this is %+v: measure all", name, r.Environment, next.Environment)
			}
		}
		merged.Scenarios = append(merged.Scenarios, s)
	}
	return merged, nil
}

func (e Environment) comparable(other Environment) bool {
	return e.Machine == other.Machine && e.CPUs == other.CPUs && slices.Equal(e.Versions, other.Versions)
}

// withoutRounds returns the report without the data that only -json needs.
func (r *Report) withoutRounds() *Report {
	brief := &Report{Environment: r.Environment}
	for _, s := range r.Scenarios {
		scenario := *s
		scenario.Contenders = nil
		for _, c := range s.Contenders {
			contender := *c
			contender.Rounds = nil
			scenario.Contenders = append(scenario.Contenders, &contender)
		}
		brief.Scenarios = append(brief.Scenarios, &scenario)
	}
	return brief
}

func replacePart(page, mark, part string) (string, error) {
	before, rest, begins := strings.Cut(page, mark)
	_, after, ends := strings.Cut(rest, endMark)
	if !begins || !ends {
		return "", fmt.Errorf("there is no line %q before a line %q", mark, endMark)
	}
	return before + mark + "\n\n" + part + "\n" + endMark + after, nil
}
