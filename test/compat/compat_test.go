//go:build compat

package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/command"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestOldAndNewProcessesShareRedis(t *testing.T) {
	present, err := command.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	versions := []string{os.Getenv("RELEASED_REDLOCK"), present}
	for _, nodes := range []int{1, 3} {
		var addresses []string
		for _, s := range redistest.StartN(t, nodes) {
			addresses = append(addresses, s.Addr())
		}
		dir := t.TempDir()
		run := func(binary string, args ...string) string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			cmd := exec.CommandContext(ctx, binary, args...)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "REDLOCK_REDIS="+strings.Join(addresses, ","))
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%s %q: %v: %s", binary, args, err, out)
			}
			return string(out)
		}

		var candidates sync.WaitGroup
		for i := range 4 {
			candidates.Go(func() {
				for turn := range 3 { // each begins after a term of the other version
					run(versions[(i+turn)%2], "run", "shared", "--once", "--within=0", "--", "sh", "-ec",
						"mkdir leading; echo $REDLOCK_EPOCH >>epochs; sleep 0.1; rmdir leading")
				}
			})
		}
		candidates.Wait()
		text, _ := os.ReadFile(filepath.Join(dir, "epochs"))
		last, epochs := 0, strings.Fields(string(text))
		for _, word := range epochs {
			epoch, _ := strconv.Atoi(word)
			if epoch <= last || len(epochs) != 12 {
				t.Fatalf("%d nodes: the epochs are %v", nodes, epochs)
			}
			last = epoch
		}

		for i, first := range versions {
			name, second := fmt.Sprint("job-", i), versions[1-i]
			if out := run(first, "run", name, "--once", "--identity=ann", "--", second, "status", name); !strings.Contains(out, "ann") {
				t.Errorf("%s does not see who leads: %s", second, out)
			}
			if out := run(second, "run", name, "--once", "--", "echo", "again"); strings.Contains(out, "again") {
				t.Errorf("%s repeats the run of the other version", second)
			}
		}
	}
}
