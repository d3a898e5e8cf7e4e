//go:build compat

package compat

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

// An update and its rollback. Each step must take much less than the LeaseDuration of 15 s: no shard waits for a lock delay.
func TestOldAndNewMembersShareShards(t *testing.T) {
	server := redistest.Start(t)
	journal, err := os.OpenFile(filepath.Join(t.TempDir(), "journal"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer journal.Close()
	join := func(variable, identity string) (leave func()) {
		cmd := exec.CommandContext(t.Context(), os.Getenv(variable), server.Addr(), identity)
		cmd.Stdout, cmd.Stderr = journal, journal
		stdin, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
		return func() { _ = stdin.Close() }
	}
	await := func(want map[string]int) {
		t.Helper()
		for begin := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			got := replay(t, journal.Name())
			if maps.Equal(got, want) {
				return
			}
			if time.Since(begin) > 10*time.Second {
				t.Fatalf("the members lead %v shards, want %v", got, want)
			}
		}
	}

	leaveOld := join("RELEASED_MEMBER", "old")
	await(map[string]int{"old": 8})
	leaveNew := join("PRESENT_MEMBER", "new")
	await(map[string]int{"old": 4, "new": 4})
	leaveOld()
	await(map[string]int{"new": 8})
	join("RELEASED_MEMBER", "again")
	await(map[string]int{"new": 4, "again": 4})
	leaveNew()
	await(map[string]int{"again": 8})
}

// replay returns how many shards each member leads. It fails the test if a shard had two leaders, or its epoch did not grow.
func replay(t *testing.T, journal string) map[string]int {
	t.Helper()
	text, err := os.ReadFile(journal)
	if err != nil {
		t.Fatal(err)
	}
	leaders, epochs := make(map[int]string), make(map[int]uint64)
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var event, member string
		var shard int
		var epoch uint64
		_, err := fmt.Sscan(line, &event, &member, &shard, &epoch)
		switch {
		case err == nil && event == "end":
			delete(leaders, shard)
		case err != nil || leaders[shard] != "" || epoch <= epochs[shard]:
			t.Fatalf("%q is wrong in:\n%s", line, text)
		default:
			leaders[shard], epochs[shard] = member, epoch
		}
	}
	counts := make(map[string]int)
	for _, member := range leaders {
		counts[member]++
	}
	return counts
}
