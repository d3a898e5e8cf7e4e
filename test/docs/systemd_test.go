//go:build long && linux

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
)

func TestSystemdAcceptsTheUnitWithoutWarnings(t *testing.T) {
	if complaints := verifyUnit(t, documentedUnit(t)); complaints != "" {
		t.Errorf("systemd-analyze verify:\n%s", complaints)
	}
}

func TestMisspeltSettingOfTheUnitIsFound(t *testing.T) {
	unit := strings.Replace(documentedUnit(t), "Restart=", "Restrat=", 1)
	if complaints := verifyUnit(t, unit); !strings.Contains(complaints, "Restrat") {
		t.Errorf("systemd-analyze verify does not name the setting: %q", complaints)
	}
}

func TestUnitHasTheSettingsThatRedlockNeeds(t *testing.T) {
	unit := documentedUnit(t)
	for _, setting := range []string{"Restart=always", "StartLimitIntervalSec=0", "KillMode=mixed", "SuccessExitStatus=143"} {
		if !strings.Contains(unit, "\n"+setting+"\n") {
			t.Errorf("the unit lacks %s", setting)
		}
	}
}

func documentedUnit(t *testing.T) string {
	t.Helper()
	const file = "docs/command.md"
	text, err := os.ReadFile(filepath.Join(root, file))
	must.Succeed(t, err)
	for _, b := range parsePage(file, string(text)).blocks {
		if strings.Contains(b.text, "[Service]") {
			return b.text
		}
	}
	t.Fatalf("%s has no systemd unit", file)
	return ""
}

// verifyUnit returns systemd's errors and warnings. The exit code is not enough, because it is 0 after a warning.
func verifyUnit(t *testing.T, unit string) string {
	t.Helper()
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Fatal("systemd-analyze is not on the PATH: `make systemd-analyze` installs it, or says how")
	}
	dir := t.TempDir()
	service := filepath.Join(dir, "importer.service")
	unit = strings.Replace(unit, "/usr/local/bin/redlock", "/bin/sh", 1) // The program must exist, but is not run.
	must.Succeed(t, os.WriteFile(service, []byte(unit), 0o644))
	// The machine's own units may have warnings, so they are hidden. Every service requires this target.
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "sysinit.target"), []byte("[Unit]\n"), 0o644))
	cmd := exec.CommandContext(t.Context(), analyze, "verify", service)
	cmd.Env = append(os.Environ(), "SYSTEMD_UNIT_PATH="+dir, "SYSTEMD_LOG_LEVEL=warning", "SYSTEMD_LOG_TARGET=console")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out) + err.Error()
	}
	return string(out)
}
