//go:build long || !race

package connect

import (
	"runtime/debug"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
)

func TestRefusedLoginsAreFewAndLeaveNoSocket(t *testing.T) {
	t.Parallel()
	faults := []struct {
		strike func(*redistest.Server) (repair func())
		texts  []string
	}{
		{func(s *redistest.Server) func() { return s.RefusePassword("ann", "secret") }, []string{"WRONGPASS"}},
		{(*redistest.Server).Fill, []string{"max number of clients", "maxclients"}},
	}
	for name, start := range deployments {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := start(t)
			d.config.User, d.config.Password = "ann", "secret"
			for _, fault := range faults {
				var repairs []func()
				for _, s := range d.servers {
					repairs = append(repairs, fault.strike(s))
				}
				conn, sockets := openWatched(t, d.config, d.address)
				failOften(t, conn, d.servers[0], fault.texts...)
				wait.Within(t, promptly, "all sockets are closed", func() bool { return sockets() == 0 })
				for _, repair := range repairs {
					repair()
				}
				wait.ForSuccess(t, "a lock is acquired", func() error { return tryLock(t, conn) })
				must.Succeed(t, conn.Close())
			}
		})
	}
}

// This test is not parallel, because it turns the garbage collector off.
func TestRefusedLoginsAtASentinelLeaveNoConnection(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	d := redistest.StartSentinel(t)
	d.Sentinels()[1].Kill()
	d.Sentinels()[2].Kill()
	s := d.Sentinels()[0]
	s.RefusePassword("default", "secret")
	for password, text := range map[string]string{"secret": "WRONGPASS", "": "NOAUTH"} {
		failOften(t, open(t, Config{SentinelPassword: password}, "redis-sentinel://"+s.Addr()+"?master_name="+d.Name()), s, text)
		wait.Within(t, promptly, "only the test is connected", func() bool { return s.Stat("connected_clients") == 1 })
	}
}
