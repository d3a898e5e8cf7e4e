//go:build chaos && linux

package chaos

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// A server forgets a lease, and reports a long uptime because its clock was set forward. Its grants do not count.
func TestRestartGuardDoesNotTrustAClockThatIsSetForward(t *testing.T) {
	t.Parallel()
	s, key := newServer(t, wallclock(t)), redistest.Key(t)
	client := redis.NewClient(&redis.Options{Addr: s.Addr()})
	defer client.Close()
	m, err := redlock.NewSingle(client, redlock.Config{Expiry: time.Minute, OperationTimeout: 5 * time.Second, RestartGuard: true})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()

	s.setForward(t, time.Hour)
	holder := m.NewLock(key)
	if err := holder.TryLock(t.Context()); err != nil {
		t.Fatalf("a server that has been up for long: %v", err)
	}
	s.RestartEmpty()
	s.setForward(t, 2*time.Hour)
	if err := m.NewLock(key).TryLock(t.Context()); err == nil || !strings.Contains(err.Error(), "RestartGuard") {
		t.Errorf("a second lease was requested while the first is held (%v), and the error is %v", holder.Held(), err)
	}
}

// setForward sets the server's clock off, and waits until the server reports that it has been up for an hour.
func (s *server) setForward(t *testing.T, off time.Duration) {
	t.Helper()
	s.set(t, off)
	wait.Within(t, patience, fmt.Sprint("the server reports an uptime of an hour, with a clock that is off by ", off), func() bool {
		seconds := s.Client().InfoMap(t.Context(), "server").Item("Server", "uptime_in_seconds")
		up, err := time.ParseDuration(seconds + "s")
		return err == nil && up >= time.Hour
	})
}
