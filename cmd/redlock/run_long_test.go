//go:build long && (linux || darwin)

package main

import (
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestRunWorksOnEveryKindOfRedis(t *testing.T) {
	sentinel := redistest.StartSentinel(t)
	var sentinels []string
	for _, s := range sentinel.Sentinels() {
		sentinels = append(sentinels, s.Addr())
	}
	for name, redis := range map[string]string{
		"Sentinel": "redis-sentinel://" + strings.Join(sentinels, ",") + "?master_name=" + sentinel.Name(),
		"Cluster":  "redis-cluster://" + strings.Join(redistest.StartCluster(t).Addrs(), ","),
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, "", "run", "job", "--redis", redis, "--once", "--", "sh", "-c", "echo epoch $REDLOCK_EPOCH")
			if code := c.code(); code != 0 || c.stdout.String() != "epoch 1\n" {
				t.Errorf("exit code %d, stdout %q, stderr %q", code, c.stdout.String(), c.stderr.String())
			}
			if list := succeed(t, "status", "--redis", redis); !strings.Contains(list, "succeeded\n") {
				t.Errorf("afterwards the list is\n%s", list)
			}
			code, report, _ := runLine(t, "doctor", "job", "--redis", redis, "--timeout", "1m", "--samples", "3")
			if code != exit.Failure || !strings.Contains(report, "appendonly") { // which these servers do without
				t.Errorf("exit code of doctor: %d\n%s", code, report)
			}
		})
	}
}
