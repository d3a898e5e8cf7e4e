package connect

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleSocketIsClosedUnlessSomebodyMayUseIt(t *testing.T) {
	for request, want := range map[string]time.Duration{
		"":                          maxIdleTime,
		"*1\r\n$5\r\nhello\r\n":     maxIdleTime,
		"*1\r\n$4\r\nEVAL\r\n":      maxIdleTime,
		"*1\r\n$5\r\nblpop\r\n":     time.Hour,
		"*1\r\n$9\r\nsubscribe\r\n": time.Hour,
	} {
		for _, isPastLogin := range []bool{false, true} {
			if isPastLogin && strings.Contains(request, "hello") {
				want = time.Hour
			}
			synctest.Test(t, func(t *testing.T) {
				if got := openTime(request, isPastLogin); got != want {
					t.Errorf("after %q (past the login: %v) the socket was open for %v, want %v", request, isPastLogin, got, want)
				}
			})
		}
	}
}

// openTime returns for how long a socket stays open after a request, up to an hour.
func openTime(request string, isPastLogin bool) time.Duration {
	client, server := net.Pipe()
	s, begin := newSocket(client, maxIdleTime, func(error) {}), time.Now()
	defer s.Close()
	s.isPastLogin.Store(isPastLogin)
	if request != "" {
		go func() { _, _ = io.WriteString(s, request) }()
	}
	_ = server.SetReadDeadline(begin.Add(time.Hour))
	_, _ = io.ReadAll(server)
	return time.Since(begin)
}
