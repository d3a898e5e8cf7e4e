//go:build unix && !gate

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// buildReadmeProgram returns the binary of a program in examples/, with another address of Redis.
func buildReadmeProgram(t *testing.T, example, address string) string {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(root, "examples", example, "main.go"))
	must.Succeed(t, err)
	before, after, found := strings.Cut(string(source), "localhost:6379")
	if !found {
		t.Fatal("the program has no address to replace")
	}
	binary := filepath.Join(t.TempDir(), "hello")
	write(t, binary+".go", []byte(before+address+after))
	args := []string{"build", "-o", binary}
	if raceEnabled() { // The build cache has the packages in this form.
		args = append(args, "-race")
	}
	if out, err := command.Go(append(args, binary+".go")...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return binary
}

func TestReadmeProgramReleasesAtSIGTERMAndFailsAfterALoss(t *testing.T) {
	const patience, lease = 30 * time.Second, "{/hello}:lease"
	server := redistest.Start(t)
	binary := buildReadmeProgram(t, "leader", server.Addr())
	startLeader := func() *process.Logged {
		p := process.StartLogged(t, "hello", exec.Command(binary))
		wait.Within(t, patience, "the program leads", func() bool { return strings.Contains(p.Log(), "leading with epoch") })
		return p
	}

	stopped := startLeader()
	if err := stopped.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if !stopped.ExitsWithin(patience) || stopped.Err() != nil {
		t.Fatal("the program does not exit with 0 after SIGTERM")
	}
	if server.Client().Exists(t.Context(), lease).Val() != 0 {
		t.Error("the lease is not released")
	}

	lost := startLeader()
	server.Client().Del(t.Context(), lease)
	if !lost.ExitsWithin(patience) || lost.Err() == nil {
		t.Error("the program does not fail after a loss")
	}
}

func TestReadmeProgramWithResourcelockHasAnEpochAndExitsAfterALoss(t *testing.T) {
	server := redistest.Start(t)
	p := process.StartLogged(t, "hello", exec.Command(buildReadmeProgram(t, "resourcelock", server.Addr())))
	wait.For(t, "the program leads", func() bool { return strings.Contains(p.Log(), "leading with epoch 1") })
	wait.For(t, "it warns of a Redis that loses writes", func() bool { return strings.Contains(p.Log(), "Redis has appendonly no") })

	server.Client().Del(t.Context(), "{/hello}:lease")
	if !p.ExitsWithin(wait.Timeout) || p.Err() == nil || !strings.Contains(p.Log(), "stopped leading") {
		t.Error("the program does not exit in OnStoppedLeading after a loss")
	}
}

func TestReadmeProgramWithResourcelockHandsOverAtCtrlCOnThreeNodes(t *testing.T) {
	servers := redistest.StartN(t, 3)
	binary := buildReadmeProgram(t, "resourcelock", servers[0].Addr()+","+servers[1].Addr()+","+servers[2].Addr())
	start := func(line string) *process.Logged {
		p := process.StartLogged(t, "hello", exec.Command(binary))
		wait.For(t, "the program logs "+line, func() bool { return strings.Contains(p.Log(), line) })
		return p
	}
	leader, follower := start("leading with epoch"), start("acquire leader lease")
	for _, p := range []*process.Logged{follower, leader} {
		must.Succeed(t, p.Signal(syscall.SIGINT))
		if !p.ExitsWithin(wait.Timeout) || p.Err() != nil {
			t.Fatal("the program does not exit with 0")
		}
	}
	_, afterWork, _ := strings.Cut(leader.Log(), "the work has stopped")
	if !strings.Contains(afterWork, "left the election") || strings.Contains(leader.Log(), "epoch 0") {
		t.Error("the leader has no epoch, or does not stop its work first")
	}
	var held int64
	for _, s := range servers {
		held += s.Client().Exists(t.Context(), "{/hello}:lease").Val()
	}
	if held > 1 {
		t.Errorf("%d nodes still have the lease", held)
	}
}
