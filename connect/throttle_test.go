package connect

import (
	"fmt"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

const wrongPassword = refusal("WRONGPASS invalid username-password pair")

func TestLoginsInAMinuteOfFailures(t *testing.T) {
	const calls = 6000
	for name, c := range map[string]struct {
		err           error
		hasFreshToken bool
		want          int
	}{
		"a wrong password":             {wrongPassword, false, 202},
		"a new wrong token every time": {wrongPassword, true, 402},
		"a full server with TLS":       {errClosedAtHandshake, false, 202},
		"a proxy in a failover":        {io.EOF, false, 2027},
		"a silent server":              {os.ErrDeadlineExceeded, false, calls},
	} {
		synctest.Test(t, func(t *testing.T) {
			var limit throttle
			var presented credentials
			logins := 0
			for i := range calls {
				if c.hasFreshToken {
					presented.password = fmt.Sprint(i)
				}
				if limit.admit("redis", presented) == nil {
					logins++
					limit.record("redis", c.err)
				}
				time.Sleep(time.Minute / calls)
			}
			if logins != c.want {
				t.Errorf("%s: there were %d logins, want %d", name, logins, c.want)
			}
		})
	}
}

func TestThrottlingSparesOtherServersAndEnds(t *testing.T) {
	for name, end := range map[string]func(*throttle){
		"a login succeeds":       func(limit *throttle) { limit.record("redis", nil) },
		"the server goes silent": func(*throttle) { time.Sleep(refusalLifetime) },
	} {
		synctest.Test(t, func(t *testing.T) {
			var limit throttle
			for range freeRefusals {
				_ = limit.admit("redis", credentials{})
				limit.record("redis", wrongPassword)
			}
			if here, there := limit.admit("redis", credentials{}), limit.admit("other", credentials{}); here != wrongPassword || there != nil {
				t.Errorf("the next login gets %v, and one at another server %v", here, there)
			}
			end(&limit)
			for range 10 {
				if err := limit.admit("redis", credentials{}); err != nil {
					t.Fatalf("%s: %v", name, err)
				}
			}
		})
	}
}

func TestClosedConnectionsAreThrottledOnlyIfNoLoginSucceedsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limit throttle
		admitted := func() (count int) {
			for range 10 {
				if limit.admit("proxy", credentials{}) == nil {
					limit.record("proxy", io.EOF)
					count++
				}
			}
			return count
		}
		if n := admitted(); n != 10 {
			t.Errorf("%d dials of a burst are admitted, want 10", n)
		}
		time.Sleep(freeClosingTime)
		if n := admitted(); n != 1 {
			t.Errorf("%d dials are admitted in an outage, want 1", n)
		}
	})
}
