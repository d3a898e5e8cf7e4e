package main

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// mutant is one way to break the library.
type mutant struct {
	name  string
	by    string // the test that must find it, as folder.Name
	file  string
	edits []string // what to replace, and by what, in turn
}

// broken returns the source with the mutant's edits.
func (m mutant) broken() (string, error) {
	text, err := os.ReadFile(m.file)
	if err != nil {
		return "", fmt.Errorf("%q: %w", m.name, err)
	}
	source := string(text)
	if len(m.edits)%2 != 0 || len(m.edits) == 0 {
		return "", fmt.Errorf("%q has %d texts, want pairs of old and new", m.name, len(m.edits))
	}
	for i := 0; i < len(m.edits); i += 2 {
		before, after := m.edits[i], m.edits[i+1]
		if n := strings.Count(source, before); n != 1 {
			return "", fmt.Errorf("%q: %s has the text to break %d times, want once: %q", m.name, m.file, n, before)
		}
		source = strings.Replace(source, before, after, 1)
	}
	return source, nil
}

// overlay writes the broken file and the list of replaced files, and returns the path of the list.
func (m mutant) overlay(dir string) (string, error) {
	source, err := m.broken()
	if err != nil {
		return "", err
	}
	sources := map[string]string{m.file: source}
	if filepath.Ext(m.file) == ".lua" {
		if err := redigest(sources); err != nil {
			return "", err
		}
	}
	replace := make(map[string]string)
	for file, source := range sources {
		path, err := filepath.Abs(file)
		if err != nil {
			return "", err
		}
		replace[path] = filepath.Join(dir, filepath.Base(file))
		if err := os.WriteFile(replace[path], []byte(source), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, list, 0o600)
}

const (
	scripts = "internal/wire/scripts/"
	digests = "internal/wire/script.go"
)

var loaded = regexp.MustCompile(`load\("([0-9a-f]{40})", "(.*)"\)`)

// redigest adds the Go file with the digests of the broken scripts. With the old digests every mutant of a script would fail in
// the same way, whatever it changes.
func redigest(sources map[string]string) error {
	original, err := os.ReadFile(digests)
	if err != nil {
		return err
	}
	source := string(original)
	for _, script := range loaded.FindAllStringSubmatch(source, -1) {
		sum := sha1.New()
		for name := range strings.SplitSeq(script[2], `", "`) {
			file := scripts + name + ".lua"
			text, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			sum.Write([]byte(cmp.Or(sources[file], string(text))))
		}
		source = strings.Replace(source, script[1], hex.EncodeToString(sum.Sum(nil)), 1)
	}
	if source == string(original) {
		return fmt.Errorf("%s loads no script from the broken file", digests)
	}
	sources[digests] = source
	return nil
}
