package main

import (
	"context"
	"errors"
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// hunt builds the tests with the broken library, runs them, and returns where and how they failed.
func (m mutant) hunt(ctx context.Context) (where, fault string, err error) {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return "", "", err
	}
	defer os.RemoveAll(dir)
	overlay, err := m.overlay(dir)
	if err != nil {
		return "", "", err
	}
	pkg, test, _ := strings.Cut(m.by, ".")
	out, err := run(ctx, dir, overlay, pkg, test)
	switch found := findFault(out); {
	case errors.Is(err, errNotBuilt) || ctx.Err() != nil:
		return "", "", err
	case err == nil:
		return "", "", errors.New("the tests are content with it")
	case found == nil:
		return "", "", fmt.Errorf("the tests failed in another way: %w\n%.2000s", err, out)
	default:
		return found[0], found[1], nil
	}
}

const module = "github.com/ndyakov/go-redlock"

var errNotBuilt = errors.New("it cannot be built")

// run builds and runs tests of a package. The binary runs in its package's folder, as with go test.
func run(ctx context.Context, dir, overlay, pkg string, tests ...string) (out []byte, err error) {
	binary := filepath.Join(dir, "mutant.test")
	// Without optimisation and symbols: building takes longer than the tests.
	compile := exec.CommandContext(ctx, "go", "test", "-c", "-tags=long,gate", "-vet=off", "-ldflags=-s -w",
		"-gcflags="+module+"/...=-N -l -dwarf=false", "-overlay", overlay, "-o", binary, "./"+pkg)
	if out, err := compile.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %w\n%s", errNotBuilt, err, out)
	}
	test := exec.CommandContext(ctx, binary, "-test.run=^("+strings.Join(tests, "|")+")$", "-test.failfast", "-test.timeout=5m")
	if strings.HasPrefix(pkg, "test/sim") && overlay != "" {
		test.Args = append(test.Args, "-seeds=1000") // it ends at the first that fails
	}
	test.Dir = pkg
	test.Env = append(os.Environ(), "REDISTEST_REQUIRED=1")
	return test.CombinedOutput()
}

// findings match the description of the first failure, the most specific first: of the simulation, of a test, of a timeout or
// panic.
var findings = []*regexp.Regexp{
	regexp.MustCompile(`(?m)(seed \d+):\n\s*(.*)`),
	regexp.MustCompile(`(?m)^\s*(\w+_test\.go:\d+): (.*)`),
	regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+) (.*)`),
	regexp.MustCompile(`(?m)^(panic|fatal error): (.*)`),
}

// findFault returns the place and text of the first failure, or nil if there is none in the output.
func findFault(out []byte) []string {
	if !regexp.MustCompile(`(?m)^\s*--- FAIL|^panic: |^fatal error: `).Match(out) {
		return nil
	}
	for _, f := range findings {
		if found := f.FindSubmatch(out); found != nil {
			return []string{string(found[1]), fmt.Sprintf("%.200s", found[2])}
		}
	}
	return nil
}

// checkTexts reports every mutant whose text is not in the sources, or whose test is not in the gate.
func checkTexts(chosen []mutant) error {
	var stale []error
	for _, m := range chosen {
		_, err := m.broken()
		stale = append(stale, err, m.checkTestIsInGate())
	}
	return errors.Join(stale...)
}

// checkTestIsInGate returns an error unless `make test` or `make test-long PART=core` runs the mutant's test. Together they
// run every file that builds with the tags long and gate, both with and without the race detector.
func (m mutant) checkTestIsInGate() error {
	pkg, test, _ := strings.Cut(m.by, ".")
	files, _ := filepath.Glob(pkg + "/*_test.go")
	i := slices.IndexFunc(files, func(file string) bool {
		text, _ := os.ReadFile(file)
		return strings.Contains(string(text), "\nfunc "+test+"(")
	})
	if i < 0 {
		return fmt.Errorf("%q: there is no test %s", m.name, m.by)
	}
	if !buildsWith(files[i], "long", "gate") || !buildsWith(files[i], "long", "gate", "race") {
		return fmt.Errorf("%q: the build tags of %s keep %s out of the gate", m.name, files[i], test)
	}
	return nil
}

func buildsWith(file string, tags ...string) bool {
	target := build.Default
	target.BuildTags = tags
	matches, _ := target.MatchFile(filepath.Split(file))
	return matches
}

// checkTests runs all named tests with the real library. A test that fails there cannot find a mutant.
func checkTests(ctx context.Context, chosen []mutant) error {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	tests := make(map[string][]string) // by package
	for _, m := range chosen {
		pkg, test, _ := strings.Cut(m.by, ".")
		tests[pkg] = append(tests[pkg], test)
	}
	for pkg, names := range tests {
		if out, err := run(ctx, dir, "", pkg, names...); err != nil {
			return fmt.Errorf("the tests fail without a mutant: %w\n%.4000s", err, out)
		}
	}
	return nil
}
