// Package command builds the redlock command for tests, and runs its subcommands that serve HTTP.
package command

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
)

// Build builds the command into dir, and returns its path.
func Build(dir string) (binary string, err error) {
	_, file, _, _ := runtime.Caller(0)
	root := filepath.Join(filepath.Dir(file), "../../..")
	noteInputs(root, "cmd/redlock", "connect", "election", "internal", "redlock")
	binary = filepath.Join(dir, "redlock")
	out, err := exec.Command(cmp.Or(os.Getenv("GO"), "go"), "build", "-C", root, "-o", binary, "./cmd/redlock").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building the redlock command: %w\n%s", err, out)
	}
	return binary, nil
}

// noteInputs reads the sources of the command, so that go test does not use a cached result after one has changed.
func noteInputs(root string, dirs ...string) {
	for _, dir := range dirs {
		_ = filepath.WalkDir(filepath.Join(root, dir), func(path string, _ os.DirEntry, _ error) error {
			_, err := os.Stat(path)
			return err
		})
	}
}

// Serve starts a subcommand at a free port of the loopback interface, with env added to the environment, and returns its address.
// It is killed when the test ends. If the test has failed, its log is shown.
func Serve(tb testing.TB, binary string, env []string, args ...string) (p *process.Process, url string) {
	tb.Helper()
	logs, in, err := os.Pipe()
	if err != nil {
		tb.Fatal(err)
	}
	cmd := exec.Command(binary, append(args, "--listen=127.0.0.1:0", "--log-format=json")...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = in
	p, err = process.Start(cmd)
	_ = in.Close() // the child has it
	if err != nil {
		tb.Fatal(err)
	}
	var text strings.Builder
	var line struct{ Address string }
	lines := bufio.NewScanner(io.TeeReader(logs, &text))
	for line.Address == "" && lines.Scan() {
		_ = json.Unmarshal(lines.Bytes(), &line)
	}
	read := make(chan struct{})
	go func() {
		defer close(read)
		_, _ = io.Copy(&text, logs)
	}()
	tb.Cleanup(func() {
		p.Kill()
		<-read
		_ = logs.Close()
		if tb.Failed() {
			tb.Logf("redlock %s logged:\n%s", strings.Join(args, " "), &text)
		}
	})
	if line.Address == "" {
		tb.Fatalf("redlock %q does not say where it serves", args)
	}
	return p, "http://" + line.Address
}
