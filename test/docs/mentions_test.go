package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mention is the path of a page in a comment, a message or a script, also as the end of a URL or of a relative path.
var mention = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)

func TestPagesThatTheSourcesNameExist(t *testing.T) {
	anchors := anchorsOf(readPages(t, root))
	seen := 0
	for _, file := range projectFiles(t, root) {
		// test/compat names the pages of releases, and this folder names broken ones on purpose.
		if filepath.Ext(file) == ".md" || strings.HasPrefix(file, "test/compat/") || strings.HasPrefix(file, "test/docs/") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		seen += len(mention.FindAll(text, -1))
		for _, problem := range deadMentions(string(text), anchors) {
			t.Errorf("%s:%s", file, problem)
		}
	}
	if seen == 0 {
		t.Error("no source names a page: are they read?")
	}
}

var (
	// barePath is the path of a page in a comment, without the URL before it.
	barePath   = regexp.MustCompile(`(?m)^\s*//(.*[^\w/])?docs/[\w/-]+\.\w+.*`)
	notForUser = regexp.MustCompile(`(^|/)(internal|cmd|examples|hack|test)/|_test\.go$`)
)

// pkg.go.dev links only whole URLs.
func TestCommentsOfPublicPackagesNamePagesByURL(t *testing.T) {
	for _, file := range projectFiles(t, root) {
		if filepath.Ext(file) != ".go" || notForUser.MatchString(file) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range barePath.FindAllString(string(text), -1) {
			t.Errorf("%s: put https://github.com/ndyakov/go-redlock/blob/main/ before the path in: %s", file, strings.TrimSpace(line))
		}
	}
}

func TestDeadMentionsAreFound(t *testing.T) {
	anchors := anchorsOf([]page{parsePage("docs/a.md", "# A page\n")})
	found := deadMentions("// See docs/a.md#a-page.\n// See docs/a.md#b.\nerrors.New(\"see https://host/main/docs/b.md\")\n", anchors)
	want := []string{"2: docs/a.md#b is dead: the page has no such heading", "3: docs/b.md is dead: there is no such file"}
	if !slices.Equal(found, want) {
		t.Errorf("found %q, want %q", found, want)
	}
}

// deadMentions returns the pages and headings that text names and that do not exist, each with its line.
func deadMentions(text string, anchors map[string]map[string]bool) (found []string) {
	for i, line := range strings.Split(text, "\n") {
		for _, target := range mention.FindAllString(line, -1) {
			if why := dead("README.md", target, anchors); why != "" {
				found = append(found, fmt.Sprintf("%d: %s is dead: %s", i+1, target, why))
			}
		}
	}
	return found
}
