//go:build long || !race

package resourcelock_test

import (
	"testing"
	"testing/synctest"
	"time"
)

// Rolling updates move the election to the new servers and back, one replica at a time.
func TestMultiLockMovesAnElectionWithoutTwoLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		onlyOld := func(id string) option { return over(lockAt(t, m.old, id)) }
		onlyNew := func(id string) option { return over(lockAt(t, m.new, id)) }
		both := func(id string) option { return m.both(t, id) }

		var running []*candidate
		leaders := func() (n int) {
			for _, c := range running {
				if c.elector.IsLeader() {
					n++
				}
			}
			return n
		}
		settle := func(what string) {
			t.Helper()
			for start := time.Now(); time.Since(start) < 3*leaseDuration; time.Sleep(10 * time.Millisecond) {
				if n := leaders(); n > 1 {
					t.Fatalf("%s: %d leaders", what, n)
				}
			}
			if leaders() != 1 {
				t.Fatalf("%s: nobody leads", what)
			}
		}
		versions := []struct {
			name string
			lock func(id string) option
		}{{"old", onlyOld}, {"both", both}, {"new", onlyNew}, {"both again", both}, {"old again", onlyOld}}
		for _, v := range versions {
			for i, id := range []string{"a", "b"} {
				if i < len(running) && len(running) == 2 {
					running[0].stop()
					<-running[0].done
					running = running[1:]
				}
				running = append(running, m.candidate(t, id+" "+v.name, v.lock(id+" "+v.name)).run(t))
				settle(v.name + ", " + id)
			}
		}
	})
}
