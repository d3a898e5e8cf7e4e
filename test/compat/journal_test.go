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

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/process"
)

// journal is the common output of the processes on one Redis: lines of "start" or "end", identity, shard, epoch, and perhaps tick.
// What has no shards uses shard 0. A term on a plain Lease begins with "start-without-epoch".
type journal struct {
	t    *testing.T
	url  string // of Redis
	file *os.File
}

func newJournal(t *testing.T, url string) *journal {
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "journal"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = file.Close() })
	return &journal{t, url, file}
}

func (j *journal) client() *redis.Client {
	options, err := redis.ParseURL(j.url)
	must.Succeed(j.t, err)
	client := redis.NewClient(options)
	j.t.Cleanup(func() { _ = client.Close() })
	return client
}

// start starts a process, which is killed when the test ends.
func (j *journal) start(cmd *exec.Cmd) *process.Process {
	j.t.Helper()
	cmd.Stdout, cmd.Stderr = j.file, j.t.Output()
	return process.StartFor(j.t, cmd)
}

// join starts the program in testdata for a package. leave stops it, and waits for its end.
func (j *journal) join(v version, pkg, identity string) (leave func()) {
	j.t.Helper()
	_, leave = j.startUntilLeft(exec.Command(v.path(pkg, "program"), j.url, identity), identity)
	return leave
}

// startUntilLeft starts a program that stops when its standard input ends.
func (j *journal) startUntilLeft(cmd *exec.Cmd, identity string) (_ *process.Process, leave func()) {
	j.t.Helper()
	stdin, err := cmd.StdinPipe()
	must.Succeed(j.t, err)
	p := j.start(cmd)
	return p, func() {
		j.t.Helper()
		_ = stdin.Close()
		await(j.t, identity+" has stopped", p.HasExited)
		must.Succeed(j.t, p.Err())
	}
}

// replay returns how many shards each process leads, and who has started each term. It fails the test if terms overlap, if an epoch
// does not grow, or if a tick runs again.
func (j *journal) replay() (leading map[string]int, terms []string) {
	j.t.Helper()
	text, err := os.ReadFile(j.file.Name())
	must.Succeed(j.t, err)
	leading = make(map[string]int)
	leaders, epochs, lastTick := make(map[int]string), make(map[int]uint64), int64(0)
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var (
			event, identity string
			shard           int
			epoch           uint64
			tick            int64
		)
		switch fields, _ := fmt.Sscan(line, &event, &identity, &shard, &epoch, &tick); {
		case fields == 4 && event == "end":
			delete(leaders, shard)
		case fields == 4 && event == "start-without-epoch" && leaders[shard] == "":
			leaders[shard] = identity
			terms = append(terms, identity)
		case fields < 4 || leaders[shard] != "" || epoch <= epochs[shard] || fields == 5 && tick <= lastTick:
			j.t.Fatalf("%q is wrong in:\n%s", line, text)
		default:
			leaders[shard], epochs[shard], lastTick = identity, epoch, tick
			terms = append(terms, identity)
		}
	}
	for _, identity := range leaders {
		leading[identity]++
	}
	return leading, terms
}

func (j *journal) awaitLeading(want map[string]int) {
	j.t.Helper()
	await(j.t, fmt.Sprint("the processes lead ", want), func() bool {
		got, _ := j.replay()
		return maps.Equal(got, want)
	})
}

// awaitRuns waits until n more runs have started.
func (j *journal) awaitRuns(n int) {
	j.t.Helper()
	_, before := j.replay()
	await(j.t, fmt.Sprint(n, " runs follow ", before), func() bool {
		_, runs := j.replay()
		return len(runs) >= len(before)+n
	})
}
