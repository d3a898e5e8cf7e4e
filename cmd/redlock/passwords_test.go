package main

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/cmd/redlock/internal/exit"
	"github.com/ndyakov/go-redlock/cmd/redlock/internal/output"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// Every password here begins with tul and ends with lip, so that a part of it is found too.
var argumentsWithPassword = []string{
	"redis://ann:tul-lip@127.0.0.1:1",
	"redis://:tul {\"ü\\/=@  \t<lip@127.0.0.1:1/2",
	"redis://tul-lip@127.0.0.1:1",
	"ann:tul{lip@127.0.0.1:1",
	"127.0.0.1:1,password=tul{lip",
}

func wantNoPassword(t *testing.T, args ...string) {
	t.Helper()
	_, stdout, stderr := runLine(t, args...)
	if all := stdout + stderr; strings.Contains(all, "tul") || strings.Contains(all, "lip") {
		t.Errorf("%q: %s", args, all)
	}
}

func TestURLInPlaceOfTheNameLosesOnlyItsPassword(t *testing.T) {
	addr := redistest.Single(t)
	url := "redis://ann:tul-lip@" + addr
	wantFailure(t, []string{url}, exit.Usage, `unknown command "redis://ann:***@`+addr)
	wantFailure(t, []string{"step-down", url, "--redis", addr}, exit.Failure, "redis://ann:***@"+addr)
	for _, format := range []string{"table", "json", "yaml"} {
		wantNoPassword(t, "status", url, "--redis", addr, "-o", format)
	}
	if status := succeed(t, "status", "job:daily@prod", "--redis", addr); !strings.Contains(status, "job:daily@prod") {
		t.Errorf("a name that is no URL is changed: %s", status)
	}
}

func TestSettingsAreNotQuotedWithTheirPassword(t *testing.T) {
	t.Setenv("REDLOCK_REDIS", "none://")
	wantNoPassword(t, "status", "--config", write(t, "log-level: "+argumentsWithPassword[0]))
	for _, value := range argumentsWithPassword {
		t.Setenv("REDLOCK_LOG_LEVEL", value)
		wantNoPassword(t, "status")
	}
}

func TestLogsLosePasswordsAndStayValid(t *testing.T) {
	for _, arg := range argumentsWithPassword {
		var log strings.Builder
		slog.New(slog.NewJSONHandler(output.HideInMessages(&log, []string{arg}), nil)).Info("Leading", "lease", arg, "by", "ann@web-1")
		var entry struct{ Lease, By string }
		must.Succeed(t, json.Unmarshal([]byte(log.String()), &entry))
		if !strings.Contains(entry.Lease, "***") || strings.Contains(entry.Lease, "tul") || entry.By != "ann@web-1" {
			t.Errorf("%q: %s", arg, log.String())
		}
	}
}
