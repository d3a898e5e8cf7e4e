//go:build long && (linux || darwin)

package main

import (
	"regexp"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestHistoryHasOneRowForOneRunOnThreeMachines(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		var addrs []string
		for _, s := range redistest.StartN(t, nodes) {
			addrs = append(addrs, s.Addr())
		}
		m := newMachines(t, addrs, "exit 7")
		for _, c := range []*child{m.start(), m.start(), m.start()} {
			c.code()
		}
		m.wantRuns(1)
		name, redis := m.args[1], m.args[3:]
		if out := succeed(t, append([]string{"history", name}, redis...)...); !regexp.MustCompile(runsHeader + `.* exit code 7\n$`).MatchString(out) {
			t.Errorf("%d nodes:\n%s", nodes, out)
		}
	}
}
