package docs

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

var (
	inlineCode = regexp.MustCompile("`[^`]*`")
	link       = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	external   = regexp.MustCompile(`^(https?|mailto):`)
	oldAnchor  = regexp.MustCompile(`^<a id="([\w-]+)"></a>$`)
	heading    = regexp.MustCompile(`^#{1,6} +(.*)$`)
)

// deadLinks returns the broken links of pages to files of the project and to headings.
func deadLinks(pages []page) (found []string) {
	anchors := anchorsOf(pages)
	for _, p := range pages {
		for i, line := range p.lines {
			line = inlineCode.ReplaceAllString(line, "code")
			for _, m := range link.FindAllStringSubmatch(line, -1) {
				if why := dead(p.file, m[1], anchors); why != "" {
					found = append(found, fmt.Sprintf("%s:%d: the link to %s is dead: %s", p.file, i+1, m[1], why))
				}
			}
		}
	}
	return found
}

// dead returns why a link on the page from is broken, or "".
func dead(from, target string, anchors map[string]map[string]bool) string {
	file, anchor, _ := strings.Cut(target, "#")
	if folder, isOurs := strings.CutPrefix(file, apiReference); isOurs {
		return deadPackage(folder)
	}
	if external.MatchString(target) {
		return ""
	}
	if path.Base(file) == "doc.go" {
		return "link to the package at " + apiReference + " instead"
	}
	to := from
	if file != "" {
		to = path.Join(path.Dir(from), file)
	}
	known, isPage := anchors[to]
	switch {
	case isPage && anchor != "" && !known[anchor]:
		return "the page has no such heading"
	case isPage:
		return ""
	case anchor != "":
		return "it is no page, and has no headings"
	}
	if _, err := os.Stat(filepath.Join(root, to)); err != nil {
		return "there is no such file"
	}
	return ""
}

const apiReference = "https://pkg.go.dev/github.com/ndyakov/go-redlock"

// deadPackage returns why the API reference has no page for this folder, or "". The empty folder is the list of packages.
func deadPackage(folder string) string {
	if sources, _ := filepath.Glob(filepath.Join(root, folder, "*.go")); folder != "" && len(sources) == 0 {
		return "there is no such package"
	}
	return ""
}

// anchorsOf returns the anchors of each page, by its file.
func anchorsOf(pages []page) map[string]map[string]bool {
	anchors := make(map[string]map[string]bool)
	for _, p := range pages {
		anchors[p.file] = p.anchors()
	}
	return anchors
}

// anchors are the anchors that GitHub generates for the page's headings, and those that renamed headings have kept.
func (p page) anchors() map[string]bool {
	names := make(map[string]bool)
	for _, line := range p.lines {
		if m := oldAnchor.FindStringSubmatch(line); m != nil {
			names[m[1]] = true
		}
		m := heading.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		name := anchorOf(m[1])
		for i := 1; names[name]; i++ {
			name = fmt.Sprintf("%s-%d", anchorOf(m[1]), i)
		}
		names[name] = true
	}
	return names
}

func anchorOf(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		default:
			return -1
		}
	}, strings.TrimSpace(title))
}
