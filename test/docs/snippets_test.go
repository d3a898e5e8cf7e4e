package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

var wholeProgram = regexp.MustCompile(`\[whole program\]\(([^)]+)\)`)

func TestEachSnippetOfTheReadmeIsPartOfTheProgramThatItLinks(t *testing.T) {
	pages := readPages(t, root)
	readme := pages[slices.IndexFunc(pages, func(p page) bool { return p.file == "README.md" })]
	links := wholeProgram.FindAllStringSubmatch(strings.Join(readme.lines, "\n"), -1)
	snippets := slices.DeleteFunc(readme.blocks, func(b block) bool { return b.language != "go" })
	if len(snippets) == 0 || len(links) != len(snippets) {
		t.Fatalf("the README has %d snippets of Go, and links %d whole programs", len(snippets), len(links))
	}
	for i, snippet := range snippets {
		source, err := os.ReadFile(filepath.Join(root, links[i][1]))
		must.Succeed(t, err)
		for line := range strings.Lines(snippet.text) {
			if line = strings.TrimSpace(line); !strings.Contains(string(source), line) {
				t.Errorf("%s: %s lacks the line %q", snippet.at(), links[i][1], line)
			}
		}
	}
}
