//go:build tutorial

package tutorial

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
)

// stepTimeout allows for a step that compiles Kubernetes' libraries on two cores.
const stepTimeout = 20 * time.Minute

// shell is the reader's terminal: one bash that keeps its folder, variables and functions.
type shell struct {
	t      *testing.T
	input  io.Writer
	output *os.File
	lines  *bufio.Scanner
	script string
}

func startShell(t *testing.T) *shell {
	t.Helper()
	output, sink, err := os.Pipe()
	must.Succeed(t, err)
	defer sink.Close()
	cmd := exec.Command("bash", "-e", "-o", "pipefail")
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), sink, sink
	input, err := cmd.StdinPipe()
	must.Succeed(t, err)
	t.Cleanup(func() { _ = output.Close() })
	process.StartFor(t, cmd)
	return &shell{t: t, input: input, output: output, lines: bufio.NewScanner(output), script: filepath.Join(t.TempDir(), "step.sh")}
}

// run runs commands, and returns what they print. The test ends if one of them fails.
func (s *shell) run(commands string) string {
	s.t.Helper()
	const end = "--- the step has ended"
	must.Succeed(s.t, os.WriteFile(s.script, []byte(commands), 0o600))
	must.Succeed(s.t, s.output.SetReadDeadline(time.Now().Add(stepTimeout)))
	_, err := fmt.Fprintf(s.input, ". %q </dev/null; echo %q\n", s.script, end)
	must.Succeed(s.t, err)

	var printed strings.Builder
	for s.lines.Scan() {
		line, isLast := strings.CutSuffix(s.lines.Text(), end)
		printed.WriteString(line + "\n")
		if isLast {
			return strings.TrimSpace(printed.String())
		}
	}
	s.t.Fatalf("these commands failed (%v):\n%s\nThey printed:\n%s", s.lines.Err(), commands, &printed)
	return ""
}
