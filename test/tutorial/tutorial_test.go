//go:build tutorial

// Package tutorial follows docs/tutorial.md word by word, in an empty folder and a kind cluster: see `make test-tutorial`.
package tutorial

import (
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestTutorial(t *testing.T) {
	page, err := os.ReadFile("../../docs/tutorial.md")
	must.Succeed(t, err)
	standIns, err := filepath.Abs("testdata/standins.sh")
	must.Succeed(t, err)
	sh := startShell(t)
	sh.run(". " + standIns)

	seen := make(map[string]sight)
	for _, section := range parsePage(string(page)) {
		output := follow(t, sh, section.steps)
		t.Logf("%s\n%s", section.heading, output)
		seen[section.heading] = see(output)
	}
	checkClaims(t, seen)
}

// follow runs the commands and makes the changes of steps, and returns what the commands print.
func follow(t *testing.T, sh *shell, steps []step) (output string) {
	t.Helper()
	for _, step := range steps {
		switch step.language {
		case "sh":
			output += sh.run(step.text) + "\n"
		case "diff":
			edit(t, filepath.Join(sh.run("pwd"), step.file), step.text)
		}
	}
	return output
}

func edit(t *testing.T, file, diff string) {
	t.Helper()
	text, err := os.ReadFile(file)
	must.Succeed(t, err)
	changed, err := applyDiff(string(text), diff)
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	must.Succeed(t, os.WriteFile(file, []byte(changed), 0o600))
}
