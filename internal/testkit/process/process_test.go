//go:build unix

package process

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// variable makes the test binary print its value, and exit.
const variable = "PROCESS_TEST_SAYS"

func TestMain(m *testing.M) {
	if say := os.Getenv(variable); say != "" {
		fmt.Println(say)
		return
	}
	goleak.VerifyTestMain(m)
}

func awaitExit(t *testing.T, p *Process) {
	t.Helper()
	if !p.ExitsWithin(10 * time.Second) {
		t.Fatal("the process does not end")
	}
}

func TestErrReportsHowItEnded(t *testing.T) {
	for status, script := range map[string]string{"": "exit 0", "exit status 3": "exit 3"} {
		p := StartFor(t, exec.Command("sh", "-c", script))
		awaitExit(t, p)
		got := ""
		if err := p.Err(); err != nil {
			got = err.Error()
		}
		if got != status {
			t.Errorf("%q: %q", script, got)
		}
	}
}

// A frozen process handles SIGTERM only after it continues.
func TestStoppedProcessReceivesNothing(t *testing.T) {
	p := StartFor(t, exec.Command("sleep", "600"))
	for range 2 { // as often as one likes
		if err := p.Stop(); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if p.ExitsWithin(50 * time.Millisecond) {
		t.Fatal("it ended while it was stopped")
	}
	for range 2 {
		if err := p.Continue(); err != nil {
			t.Fatal(err)
		}
	}
	awaitExit(t, p)
	if err := p.Err(); err == nil || err.Error() != "signal: terminated" {
		t.Errorf("ended by: %v", err)
	}
}

func TestKillEndsAStoppedProcess(t *testing.T) {
	p := StartFor(t, exec.Command("sleep", "600"))
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
	p.Kill()
	p.Kill() // once it is gone, nothing
	if err := p.Continue(); err != nil {
		t.Errorf("going on: %v", err)
	}
	if err := p.Err(); err == nil || err.Error() != "signal: killed" {
		t.Errorf("ended by: %v", err)
	}
}

func TestStartReportsWhyItFailed(t *testing.T) {
	if p, err := Start(exec.Command("/nonexistent/program")); err == nil || p != nil {
		t.Errorf("started %v, %v", p, err)
	}
}

func TestStartSelf(t *testing.T) {
	_, lines := StartSelf(t, variable+"=hello")
	if !lines.Scan() || lines.Text() != "hello" {
		t.Fatalf("it wrote %q, %v", lines.Text(), lines.Err())
	}
	if lines.Scan() {
		t.Errorf("it wrote %q as well", lines.Text())
	}
}

func TestOnlyCompleteLinesAreHandedOn(t *testing.T) {
	var lines []string
	cmd := exec.Command("sh", "-c", `printf 'one\ntw'; echo logged >&2; sleep 0.1; printf 'o\nthr'`)
	cmd.Stdout = Lines(func(line string) { lines = append(lines, line) })
	p := StartLogged(t, "sh", cmd)
	awaitExit(t, p.Process)
	if !slices.Equal(lines, []string{"one", "two"}) || p.Log() != "logged\n" {
		t.Errorf("the lines are %q, and the log is %q", lines, p.Log())
	}
}
