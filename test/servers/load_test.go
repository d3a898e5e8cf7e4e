//go:build servers

package servers

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// meter has a service for each process, by its name, which counts its commands.
type meter map[string]*redistest.Service

func newMeter(t *testing.T) meter {
	s, m := startPrimary(t), make(meter)
	for _, name := range []string{"seed", "first", "second", "third"} {
		m[name] = redistest.NewService(t, s, redistest.Traits{})
	}
	return m
}

func (m meter) route(name string) string { return m[name].Addr() }

// measure returns the commands per second of all processes, and the logins per minute of each.
func (m meter) measure(t *testing.T) (load float64, logins map[string]int) {
	time.Sleep(3 * settleTime) // client-go subscribes only after its first pause
	begin := time.Now()
	for _, service := range m {
		service.TakeCommands()
	}
	time.Sleep(time.Minute - 2*slack) // a whole minute could have a login at each end
	logins = make(map[string]int)
	for _, name := range []string{"first", "second", "third"} {
		commands := m[name].TakeCommands()
		t.Logf("%s: %v", name, commands)
		logins[name] = commands["HELLO"] / (int(time.Since(begin)/time.Minute) + 1)
		for _, n := range commands {
			load += float64(n) / time.Since(begin).Seconds()
		}
	}
	return load, logins
}

func TestIdleProcessesSendWhatThePageSays(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	threeCandidates := func(k kind, config redlock.Config, wantLoad float64, followerLogins int) func(*testing.T) {
		return func(t *testing.T) {
			if figure := fmt.Sprint(wantLoad, " commands per second"); !strings.Contains(string(page), figure) {
				t.Errorf("the page does not say %q", figure)
			}
			m := newMeter(t)
			newField(t, m.route, defaults, config, k).seed().start().join("third")
			load, logins := m.measure(t)
			if load < 0.7*wantLoad || load > 1.3*wantLoad {
				t.Errorf("they send %.2f commands per second, and the page says %v", load, wantLoad)
			}
			if max(logins["second"], logins["third"]) > followerLogins {
				t.Errorf("the logins are %v, want at most %d for a follower", logins, followerLogins)
			}
		}
	}
	together(t, map[string]func(*testing.T){
		"election":      threeCandidates(byElector, redlock.Config{}, 1.1, 1),
		"LeaderElector": threeCandidates(byLeaderElector, redlock.Config{}, 1.1, 1),
		"AddressTTL":    threeCandidates(byElector, redlock.Config{AddressTTL: 30 * time.Second}, 1.8, 12),
		"a job": func(t *testing.T) {
			m := newMeter(t)
			newTicker(t, m.route, 1000*24*time.Hour, slack).join("first", redlock.Config{})
			if _, logins := m.measure(t); logins["first"] > 1 {
				t.Errorf("it logs in %d times a minute", logins["first"])
			}
		},
	})
}
