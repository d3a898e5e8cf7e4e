package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A generated part of the page begins with a line that names it, and ends with endMark.
const (
	beginMark = "<!-- bench: %s -->"
	endMark   = "<!-- bench: end -->"
)

// UpdatePages replaces the generated parts of two Markdown files: the page for users, and the one with the details. It also replaces
// results.json, in the folder with the name of the page. Scenarios that are not in r are kept. order has the names of all scenarios.
func (r *Report) UpdatePages(pageFile, detailsFile string, order []string) error {
	resultsFile := filepath.Join(strings.TrimSuffix(pageFile, filepath.Ext(pageFile)), "results.json")
	shown, err := Read(resultsFile)
	if err != nil {
		return err
	}
	merged, err := shown.replacedBy(r, order)
	if err != nil {
		return err
	}
	page, err := readWithParts(pageFile, merged.pageParts())
	if err != nil {
		return err
	}
	details, err := readWithParts(detailsFile, merged.detailParts())
	if err != nil {
		return err
	}
	results, err := json.MarshalIndent(merged, "", "\t")
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(resultsFile, append(results, '\n'), 0o644),
		os.WriteFile(pageFile, []byte(page), 0o644),
		os.WriteFile(detailsFile, []byte(details), 0o644),
	)
}

// readWithParts returns the text of a file with these parts between their marks.
func readWithParts(file string, parts map[string]string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	page := string(text)
	for name, part := range parts {
		if page, err = replacePart(page, fmt.Sprintf(beginMark, name), part); err != nil {
			return "", fmt.Errorf("%s: %w", file, err)
		}
	}
	return page, nil
}

// Read reads the results.json of a page.
func Read(file string) (*Report, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	r := new(Report)
	return r, json.Unmarshal(text, r)
}

// replacedBy returns the scenarios of both reports, in order. next has precedence. Results of different versions cannot be combined,
// and results of different machines cannot share a table.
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
			s.Machine = r.machineOf(name)
		}
		merged.Scenarios = append(merged.Scenarios, s)
	}
	return merged, merged.checkMachines()
}

func (e Environment) comparable(other Environment) bool {
	return e.CPUs == other.CPUs && slices.Equal(e.Versions, other.Versions)
}

// checkMachines returns an error if the rows of one table are from different machines.
func (r *Report) checkMachines() error {
	for _, table := range [][]row{electionRows, lockRows, redlockRows, busyRows, ownRows} {
		first := table[0].scenario
		for _, row := range table {
			if a, b := r.machineOf(first), r.machineOf(row.scenario); a != b {
				return fmt.Errorf("%s was measured on %q, and %s on %q: measure all scenarios of their table", first, a, row.scenario, b)
			}
		}
	}
	return nil
}

func (r *Report) machineOf(scenario string) string {
	if s := r.scenario(scenario); s != nil && s.Machine != "" {
		return s.Machine
	}
	return r.Environment.Machine
}

func replacePart(page, mark, part string) (string, error) {
	before, rest, begins := strings.Cut(page, mark)
	_, after, ends := strings.Cut(rest, endMark)
	if !begins || !ends {
		return "", fmt.Errorf("there is no line %q before a line %q", mark, endMark)
	}
	return before + mark + "\n\n" + part + "\n" + endMark + after, nil
}
