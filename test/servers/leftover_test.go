//go:build servers

package servers

import (
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// The harness counts what each candidate holds at the end.
func TestLongStallLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	stall := func(t *testing.T, address string, config redlock.Config, servers ...*redistest.Server) {
		f := newField(t, at(address), defaults, config, allKinds...).seed().start()
		for _, s := range servers {
			s.Stop()
		}
		time.Sleep(pastTheLease)
		for _, s := range servers {
			s.Continue()
		}
		f.awaitTerm(2, time.Now(), 3*defaults.lease)
	}
	together(t, map[string]func(*testing.T){
		"one server": func(t *testing.T) {
			s := redistest.Start(t)
			stall(t, s.Addr(), redlock.Config{}, s)
		},
		"one server, and the leaders still renew": func(t *testing.T) {
			s := redistest.Start(t)
			f := newField(t, at(s.Addr()), durations{time.Minute, 40 * time.Second, time.Second}, redlock.Config{}, allKinds...).start()
			failed := time.Now()
			s.Stop()
			time.Sleep(pastTheLease)
			s.Continue()
			f.settle()
			f.each(func(x *contest) { x.wantUnbroken(failed) })
		},
		"AddressTTL": func(t *testing.T) {
			s := redistest.Start(t)
			stall(t, s.Addr(), redlock.Config{AddressTTL: time.Second}, s)
		},
		"Sentinel": func(t *testing.T) {
			d := redistest.StartSentinel(t)
			stall(t, "redis-sentinel://"+strings.Join(d.Addrs(), ",")+"?master_name="+d.Name(), redlock.Config{}, d.Servers()...)
		},
		"Cluster": func(t *testing.T) {
			s := redistest.StartClusterOfOne(t)
			stall(t, "redis-cluster://"+s.Addr(), redlock.Config{}, s)
		},
		"Redlock": func(t *testing.T) {
			s := redistest.StartN(t, 3)
			stall(t, s[0].Addr()+" "+s[1].Addr()+" "+s[2].Addr(), redlock.Config{}, s...)
		},
	})
}

// The server is new, so it has to load the script of the release after the stall.
func TestLeaderThatStopsDuringAStallHandsOver(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	f := newField(t, at(s.Addr()), defaults, redlock.Config{}, byElector, byLeaderElector, byShard, byCommand).start()
	f.settle() // client-go's follower waits for the release from its second read on.
	s.Stop()
	const stall = 1500 * time.Millisecond
	ends := time.Now().Add(stall)
	time.AfterFunc(stall, s.Continue)
	f.each(func(x *contest) {
		leader := x.all()[0]
		leader.end()
		_ = leader.manager.Close() // The process exits.
		if next, ok := x.awaitTerm(2, ends, 3*time.Second); ok {
			t.Logf("%v: the next leader begins %v after the stall", x, next.From.Sub(ends))
		}
	})
}
