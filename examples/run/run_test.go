//go:build long && !gate && unix

package run_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// site is three machines with one Redis and one database.
type site struct {
	t                 *testing.T
	redlock, database string
	env               []string
}

func newSite(t *testing.T) *site {
	t.Helper()
	dir := t.TempDir()
	s := &site{t: t, redlock: filepath.Join(dir, "redlock"), database: filepath.Join(dir, "reports.db")}
	s.env = append(os.Environ(), "REDLOCK_REDIS="+redistest.Start(t).Addr(), "DATABASE="+s.database)
	s.output("go", append(buildArgs(), "-o", s.redlock, "../../cmd/redlock")...)
	s.output("sqlite3", s.database, ".read schema.sql", "INSERT INTO orders (cents) VALUES (1999), (500)")
	return s
}

// buildArgs builds as this test was built, so that packages are not compiled twice.
func buildArgs() []string {
	args := []string{"build"}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		args = append(args, "-race")
	}
	return args
}

// output runs a command that has to succeed.
func (s *site) output(name string, args ...string) string {
	s.t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// tick starts what cron starts on a machine.
func (s *site) tick(machine string) *process.Process {
	s.t.Helper()
	cmd := exec.Command(s.redlock, "run", "nightly", "--once", "--time-limit", "1h", "--identity", machine, "--lease-duration", "5s", "--", "./report.sh")
	cmd.Env = s.env
	p, err := process.Start(cmd)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(p.Kill)
	return p
}

// leader waits until a machine other than old leads, and returns its name.
func (s *site) leader(old string) string {
	s.t.Helper()
	for deadline := time.Now().Add(wait.Timeout); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		for _, machine := range []string{"a", "b", "c"} {
			if machine != old && strings.Contains(s.output(s.redlock, "status", "nightly", "-o", "json"), `"identity": "`+machine+`"`) {
				return machine
			}
		}
	}
	s.t.Fatalf("nobody but %q leads", old)
	return ""
}

// lockDatabase has all writers wait until the returned function is called.
func (s *site) lockDatabase() (unlock func()) {
	s.t.Helper()
	cmd := exec.Command("sqlite3", "-batch", s.database)
	in, err := cmd.StdinPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	var out bytes.Buffer
	cmd.Stdout = &out
	p, err := process.Start(cmd)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(p.Kill)
	_, _ = in.Write([]byte("BEGIN IMMEDIATE;\n.shell touch " + s.database + ".locked\n"))
	for _, err := os.Stat(s.database + ".locked"); err != nil; _, err = os.Stat(s.database + ".locked") {
		time.Sleep(5 * time.Millisecond)
	}
	return func() { _ = in.Close(); <-p.Exited() }
}

func TestReportIsWrittenOnceAlthoughTheFirstMachineDies(t *testing.T) {
	s := newSite(t)
	unlock := s.lockDatabase()
	machines := map[string]*process.Process{"a": s.tick("a"), "b": s.tick("b"), "c": s.tick("c")}
	first := s.leader("")
	machines[first].Kill()
	second := s.leader(first)
	unlock()
	for name, p := range machines {
		<-p.Exited()
		if err := p.Err(); name != first && err != nil {
			t.Errorf("machine %s: %v", name, err)
		}
	}
	if got := s.output("sqlite3", s.database, "SELECT * FROM reports"); got != "2|"+second+"|2|2499" {
		t.Errorf("the reports are %q", got)
	}

	stale := exec.Command("./report.sh") // the first machine was not dead, only very slow
	stale.Env = append(s.env, "REDLOCK_EPOCH=1", "REDLOCK_IDENTITY="+first)
	if out, err := stale.CombinedOutput(); err == nil || !strings.Contains(string(out), "stale epoch") {
		t.Errorf("a report under the epoch of the first machine: %v, %q", err, out)
	}
}
