package report

import (
	"fmt"
	"strings"
)

// markdown returns the generated part of a page. The drawings are in dir.
func (r *Report) markdown(dir string, drawings map[string]string) string {
	var b strings.Builder
	r.Environment.write(&b)
	if verdicts := r.Check(); len(verdicts) > 0 {
		fmt.Fprint(&b, "\n### Limits\n\n")
		writeVerdicts(&b, verdicts)
		writeReasons(&b, verdicts)
	}
	for _, s := range r.Scenarios {
		s.write(&b)
		for _, p := range plots {
			if _, drawn := drawings[p.file]; drawn && p.groups[0].scenario == s.Name {
				fmt.Fprintf(&b, "\n![%s](%s/%s)\n", p.title, dir, p.file)
			}
		}
	}
	return b.String()
}

func (e Environment) write(b *strings.Builder) {
	writeRow(b, "", "")
	writeRow(b, "---", "---")
	writeRow(b, "machine", fmt.Sprintf("%s; %d CPUs", e.Machine, e.CPUs))
	for _, v := range e.Versions {
		writeRow(b, v.Name, v.Version)
	}
}

func writeVerdicts(b *strings.Builder, verdicts []Verdict) {
	writeRow(b, "scenario", "contender", "metric", "limit", "measured", "")
	writeRow(b, "---", "---", "---", "---", "---", "---")
	for _, v := range verdicts {
		writeRow(b, v.Title, v.Contender, v.Metric, v.Allowed, v.Measured, v.markdown())
	}
}

func (v Verdict) markdown() string {
	if v.Met {
		return "met"
	}
	return "**missed**"
}

func writeReasons(b *strings.Builder, verdicts []Verdict) {
	head := "\nReasons for missed limits:\n\n"
	for _, v := range verdicts {
		if v.Met {
			continue
		}
		why, known := reasons[v.name()]
		if !known {
			why = "not known yet."
		}
		fmt.Fprintf(b, "%s- %s, %s, %s: %s\n", head, v.Title, v.Contender, v.Metric, why)
		head = ""
	}
}

func (s *Scenario) write(b *strings.Builder) {
	fmt.Fprintf(b, "\n### %s\n\n%s Measured on %s, rounds: %d, load average before: %s.\n\n", upperFirst(s.Title), s.About, s.Date, s.Rounds, s.Load)
	heads, rule := []string{""}, []string{"---"}
	for _, c := range s.Columns {
		heads, rule = append(heads, c.Head), append(rule, "---:")
	}
	writeRow(b, heads...)
	writeRow(b, rule...)
	for _, c := range s.Contenders {
		writeRow(b, append([]string{c.Name}, s.row(c)...)...)
	}
	for _, c := range s.Contenders {
		if c.Error != "" {
			fmt.Fprintf(b, "\n%s failed: `%s`\n", c.Name, strings.ReplaceAll(c.Error, "\n", " "))
		}
	}
}

func writeRow(b *strings.Builder, cells ...string) {
	fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
}

func upperFirst(s string) string { return strings.ToUpper(s[:1]) + s[1:] }
