// Package command builds the programs of this repository for tests, and runs the subcommands of redlock that serve HTTP.
package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// Go returns a command line of the go command that runs the tests.
func Go(args ...string) *exec.Cmd { return exec.Command(cmp.Or(os.Getenv("GO"), "go"), args...) }

// Build builds the redlock command into dir, and returns its path.
func Build(dir string) (binary string, err error) {
	recordInputs("cmd/redlock", "connect", "election", "internal", "redlock")
	return BuildProgram(dir, "cmd/redlock")
}

// BuildProgram builds the program in a folder of the repository into dir, and returns its path.
func BuildProgram(dir, folder string, flags ...string) (binary string, err error) {
	binary = filepath.Join(dir, filepath.Base(folder))
	args := append([]string{"build", "-C", inRepository(folder), "-o", binary}, flags...)
	if out, err := Go(args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s: %w\n%s", folder, err, out)
	}
	return binary, nil
}

func inRepository(folder string) string {
	_, file, _, _ := runtime.Caller(0)
	return filepath.Join(filepath.Dir(file), "../../..", folder)
}

// recordInputs reads the sources of the command, so that go test does not use a cached result after one has changed.
func recordInputs(dirs ...string) {
	for _, dir := range dirs {
		_ = filepath.WalkDir(inRepository(dir), func(path string, _ os.DirEntry, _ error) error {
			_, err := os.Stat(path)
			return err
		})
	}
}

// Serve starts a subcommand at a free port of the loopback interface, with env added to the environment, and returns its address.
// It is killed when the test ends. If the test has failed, its log is shown.
func Serve(tb testing.TB, binary string, env []string, args ...string) (p *process.Process, url string) {
	tb.Helper()
	cmd := exec.Command(binary, append(args, "--listen=127.0.0.1:0", "--log-format=json")...)
	cmd.Env = append(os.Environ(), env...)
	server := process.StartLogged(tb, "redlock "+strings.Join(args, " "), cmd)
	wait.Until(time.Minute, func() bool { return server.HasExited() || addressIn(server.Log()) != "" })
	address := addressIn(server.Log())
	if address == "" {
		tb.Fatalf("redlock %q does not say where it serves", args)
	}
	return server.Process, "http://" + address
}

// addressIn returns the first address in a log, or "".
func addressIn(log string) string {
	for text := range strings.Lines(log) {
		var line struct{ Address string }
		if json.Unmarshal([]byte(text), &line) == nil && line.Address != "" {
			return line.Address
		}
	}
	return ""
}
