package election

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-logr/logr/funcr"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
)

// The lease of a term that has ended can stay in Redis until its TTL ends. Then nobody leads.
func TestCandidateDoesNotNameItselfAfterItsTerm(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Config)
		end    func(*replica, *miniredis.Miniredis)
	}{
		{
			"the lease is lost in an outage",
			func(c *Config) {
				c.Callbacks.OnStartedLeading = func(ctx context.Context) { <-ctx.Done(); time.Sleep(time.Minute) }
			},
			func(a *replica, server *miniredis.Miniredis) {
				a.link.Cut()
				for a.IsLeader() {
					time.Sleep(10 * time.Millisecond)
				}
				a.link.Mend()
			},
		},
		{
			"the lease is left to expire",
			func(c *Config) { c.ReleaseOnCancel = false },
			func(a *replica, server *miniredis.Miniredis) { a.end(); a.run() },
		},
		{
			"the log is blocked when the lease is lost",
			func(c *Config) {
				c.Logger = funcr.New(func(_, line string) {
					if strings.Contains(line, "Started leading") {
						time.Sleep(20 * time.Second)
					}
				}, funcr.Options{})
			},
			func(a *replica, server *miniredis.Miniredis) { server.Del(leaseKey); time.Sleep(3 * time.Second) },
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, _ := bubble.Redis(t)
				h := newHistory()
				a := newCandidate(t, h, server, "a", c.change, func(c *Config) {
					c.OnLeader = func(l Leader) { h.add("a", "leader is "+l.Identity, l.Epoch) }
				}).run()
				time.Sleep(5 * time.Second)
				c.end(a, server)
				for range 1000 {
					if id, epoch := a.Leader(); id != "" && !a.IsLeader() {
						t.Fatalf("a does not lead, and names %q with epoch %d as the leader: %v", id, epoch, h)
					}
					time.Sleep(time.Millisecond)
				}
				if n := len(h.of("a", "leader is a")); n != 1 {
					t.Errorf("OnLeader was called %d times for one term: %v", n, h)
				}
			})
		})
	}
}

// Another process has the same identity. It leads after this one has failed to acquire the lease.
func TestCandidateNamesALeaderWithItsOwnIdentityAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		same := func(c *Config) { c.Identity = "same" }
		a := newCandidate(t, newHistory(), server, "a", same, func(c *Config) {
			c.FenceFloor = func(context.Context) (uint64, error) { return 0, errors.New("the database is down") }
		}).run()
		time.Sleep(time.Second)
		newCandidate(t, newHistory(), server, "b", same).run()
		time.Sleep(time.Minute)
		if id, epoch := a.Leader(); id != "same" || epoch != 1 {
			t.Errorf("a names %q with epoch %d as the leader", id, epoch)
		}
	})
}

func TestReadLeaderWithoutRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		reader := newCandidate(t, h, server, "reader")
		if l, err := reader.ReadLeader(t.Context()); l != (Leader{}) || err != nil {
			t.Errorf("before the first term it reads %+v, %v", l, err)
		}
		newCandidate(t, h, server, "a").run()
		time.Sleep(time.Second)
		if l, err := reader.ReadLeader(t.Context()); l.Identity != "a" || l.Epoch != 1 || err != nil {
			t.Errorf("it reads %+v, %v; want a, with epoch 1", l, err)
		}
	})
}

func TestNotedTermThatRedisHasForgottenDelaysTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := bubble.Redis(t)
		h := newHistory()
		a := newCandidate(t, h, server, "a")
		a.NoteTerm(7)
		if _, err := a.ReadLeader(t.Context()); err != nil { // This read begins the lock delay.
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		a.run()
		time.Sleep(20 * time.Second)
		if terms := h.of("a", "started"); len(terms) != 1 || terms[0].epoch != 8 || terms[0].at.Round(100*time.Millisecond) != 15*time.Second {
			t.Errorf("want one term, after 15s and with epoch 8:%v", h)
		}
	})
}
