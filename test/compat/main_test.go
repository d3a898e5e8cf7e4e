//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

// The names of docs/connect.md#a-redis-user, which the programs in testdata use too.
const namespace, controller, job = "my-namespace", "my-controller", "my-job"

// patience is less than every LeaseDuration here but that of the operators: a process must not wait for a lease or a
// lock delay because of another version.
const patience = 14 * time.Second

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// version is a folder with the binaries of one commit. That of a release also has its sources.
type version string

var present = version(os.Getenv("COMPAT_PRESENT"))

func (v version) String() string { return filepath.Base(string(v)) }

func (v version) path(name ...string) string { return filepath.Join(string(v), filepath.Join(name...)) }

func (v version) has(name string) bool {
	_, err := os.Stat(v.path(name))
	return err == nil
}

func forEachRelease(t *testing.T, test func(t *testing.T, release version)) {
	t.Parallel()
	folders := filepath.SplitList(os.Getenv("COMPAT_RELEASES"))
	if len(folders) == 0 {
		t.Fatal("COMPAT_RELEASES is empty: run make test-compat")
	}
	for _, folder := range folders {
		t.Run(version(folder).String(), func(t *testing.T) {
			t.Parallel()
			test(t, version(folder))
		})
	}
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	wait.Within(t, patience, what, ok)
}
