package process

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Self returns a command for the test binary, with a variable, name=value, that tells its TestMain what to run.
func Self(variable string) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), variable)
	return cmd
}

// StartFor starts cmd, and kills it when the test ends.
func StartFor(tb testing.TB, cmd *exec.Cmd) *Process {
	tb.Helper()
	p, err := Start(cmd)
	if err != nil {
		tb.Fatalf("cannot start %q: %v", cmd.Path, err)
	}
	tb.Cleanup(p.Kill)
	return p
}

// StartSelf starts Self for a test, and returns the child's output.
func StartSelf(tb testing.TB, variable string) (*Process, *bufio.Scanner) {
	tb.Helper()
	out, in, err := os.Pipe()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = out.Close() })
	defer in.Close() // the child has it
	cmd := Self(variable)
	cmd.Stdout, cmd.Stderr = in, os.Stderr
	return StartFor(tb, cmd), bufio.NewScanner(out)
}

// Logged is a process whose standard error the test can read at any time.
type Logged struct {
	*Process
	tb   testing.TB
	path string
}

// StartLogged is StartFor with a log, which is shown under this name if the test fails.
func StartLogged(tb testing.TB, name string, cmd *exec.Cmd) *Logged {
	tb.Helper()
	l := &Logged{tb: tb, path: filepath.Join(tb.TempDir(), "stderr")}
	file, err := os.Create(l.path)
	if err != nil {
		tb.Fatal(err)
	}
	defer file.Close() // the child has it
	tb.Cleanup(func() {
		if tb.Failed() {
			tb.Logf("%s wrote:\n%s", name, l.Log())
		}
	})
	cmd.Stderr = file
	l.Process = StartFor(tb, cmd)
	return l
}

// Log returns what the process has written so far. The last line may be incomplete.
func (l *Logged) Log() string {
	text, err := os.ReadFile(l.path)
	if err != nil {
		l.tb.Error(err)
	}
	return string(text)
}

// Lines returns a writer for the output of one process, which hands on each complete line without its end. The last call has
// returned when Exited is closed.
func Lines(each func(line string)) io.Writer { return &lineWriter{each: each} }

type lineWriter struct {
	each    func(string)
	pending []byte
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.pending = append(w.pending, p...)
	for {
		line, rest, isComplete := bytes.Cut(w.pending, []byte("\n"))
		if !isComplete {
			return len(p), nil
		}
		w.each(string(line))
		w.pending = rest
	}
}
