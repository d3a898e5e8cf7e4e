package sidecar

import (
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestSidecarLeadsOnlyForAProgram(t *testing.T) {
	for _, required := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			server, _ := bubble.Redis(t)
			a := start(t, server, "a", func(c *Config) { c.RequireReader = required })
			after := func(d time.Duration, leads bool) {
				t.Helper()
				if time.Sleep(d); server.Exists(leaseKey) != leads || (a.status().State == Leading) != leads {
					t.Errorf("RequireReader %v: it is %s", required, a.status().State)
				}
			}
			after(time.Minute+time.Second/2, !required) // a program that only polls
			work := a.follow()
			after(2*time.Second, true)
			work.close()
			after(10*time.Second, true)
			after(2*time.Second, false)
			after(time.Minute, false)
			a.follow()
			after(2*time.Second, true)
		})
	}
}

func TestSidecarIsNotReadyOnAReplica(t *testing.T) {
	replica := redistest.Start(t)
	host, port, _ := net.SplitHostPort(redistest.Start(t).Addr())
	replica.Client().Do(t.Context(), "REPLICAOF", host, port)
	l := &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
	if code, _ := run(t, replica.Client(), l, l.dial, "a").do("GET", "/readyz"); code != http.StatusServiceUnavailable {
		t.Errorf("GET /readyz answers %d", code)
	}
}

func TestIdleConnectionsMakeRoomForReadersAndProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		a := start(t, server, "a")
		work := a.follow()
		work.begin()
		var open atomic.Int32
		for range 1000 {
			conn, _ := a.client.Transport.(*http.Transport).DialContext(t.Context(), "", "")
			defer conn.Close()
			open.Add(1)
			go func() { _, _ = io.Copy(io.Discard, conn); open.Add(-1) }()
		}
		synctest.Wait()
		if code, _ := a.do("POST", "/step-down"); open.Load() > 256 || code != http.StatusAccepted || work.next().name != "stopping" {
			t.Errorf("%d connections are open, and a request gets %d", open.Load(), code)
		}
	})
}
