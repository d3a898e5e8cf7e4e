//go:build long && !gate

package examples

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
)

func TestOperatorBuildsInAnotherModule(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("controller")); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "demo.go")); err != nil {
		t.Fatal(err)
	}
	createModule(t, dir)
	runIn(t, dir, command.Go("build", "-o", "operator"))

	help := runIn(t, dir, exec.Command(filepath.Join(dir, "operator"), "--help"))
	for _, flag := range []string{"-leader-elect-redis ", "-leader-elect-redis-password-file "} {
		if !strings.Contains(help, flag) {
			t.Errorf("the operator lacks the flag %q:\n%s", flag, help)
		}
	}
}

// createModule makes dir a module that requires the library. It takes the library's versions, so the build needs no network.
func createModule(t *testing.T, dir string) {
	t.Helper()
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		content, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const library = "github.com/ndyakov/go-redlock"
	runIn(t, dir, command.Go("mod", "edit", "-module=example.com/operator", "-require="+library+"@v0.0.0", "-replace="+library+"="+root))
}

func runIn(t *testing.T, dir string, cmd *exec.Cmd) (output string) {
	t.Helper()
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOPROXY=off", "GOWORK=off")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}
