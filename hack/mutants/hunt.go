package main

import (
	"context"
	"errors"
	"fmt"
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
	build := exec.CommandContext(ctx, "go", "test", "-c", "-tags=long", "-vet=off", "-ldflags=-s -w",
		"-gcflags="+module+"/...=-N -l -dwarf=false", "-overlay", overlay, "-o", binary, "./"+pkg)
	if out, err := build.CombinedOutput(); err != nil {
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

// checkTexts reports every mutant whose text or test is not in the sources.
func checkTexts(chosen []mutant) error {
	var stale []error
	for _, m := range chosen {
		_, err := m.broken()
		stale = append(stale, err)
		pkg, test, _ := strings.Cut(m.by, ".")
		files, _ := filepath.Glob(pkg + "/*_test.go")
		if !slices.ContainsFunc(files, func(file string) bool {
			text, _ := os.ReadFile(file)
			return strings.Contains(string(text), "\nfunc "+test+"(")
		}) {
			stale = append(stale, fmt.Errorf("%q: there is no test %s", m.name, m.by))
		}
	}
	return errors.Join(stale...)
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
