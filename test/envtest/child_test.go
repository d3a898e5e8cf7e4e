//go:build envtest

package envtest

import (
	"os/exec"
	"strings"
	"testing"

	testprocess "github.com/ndyakov/go-redlock/internal/testkit/process"
)

// child is a process that ends with the test, and fails it by a data race.
type child = testprocess.Logged

func startChild(t *testing.T, name string, cmd *exec.Cmd) *child {
	t.Helper()
	if _, err := cmd.StdinPipe(); err != nil { // its end tells a child that the test binary has died
		t.Fatal(err)
	}
	c := testprocess.StartLogged(t, name, cmd)
	t.Cleanup(func() {
		c.Kill()
		if n := races(c.Log()); n > 0 {
			t.Errorf("%s: %d data races", name, n)
		}
	})
	return c
}

// races counts the data races in a log, except one of controller-runtime: a manager that stops for another reason while its
// elector stops leading reads a timeout that the elector's callback sets.
func races(log string) (n int) {
	for _, report := range strings.Split(log, "==================") {
		upstream := strings.Contains(report, "controllerManager).engageStopProcedure(") &&
			strings.Contains(report, "controllerManager).initLeaderElector.")
		if strings.Contains(report, "WARNING: DATA RACE") && !upstream {
			n++
		}
	}
	return n
}
