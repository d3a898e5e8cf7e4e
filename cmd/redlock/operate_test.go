//go:build linux || darwin

package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
)

func TestNamesThatWouldElectASecondLeaderAreRefusedOrWarnedOf(t *testing.T) {
	for args, want := range map[string]string{
		"job -n --once": "--no-wait", "job -n": "--no-wait", "job --identity --once": `--identity is "--once"`, "job\u200b": `NAME is "job\u200b"`,
	} {
		wantFailure(t, strings.Fields("run --embedded "+args+" -- true"), exit.Usage, want)
	}
	if code, _, stderr := runLine(t, "run", "prod/job", "--embedded", "--once", "--", "true"); code != 0 || !strings.Contains(stderr, "WARN") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	for _, namespace := range []string{"prod ", "prod\r", "prod\n", `"prod"`} {
		t.Setenv("REDLOCK_NAMESPACE", namespace)
		wantFailure(t, strings.Fields("run job --embedded -- true"), exit.Usage, "REDLOCK_NAMESPACE is "+strconv.Quote(namespace))
	}
}
