package connect

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/redlock"
)

// A service may close a connection when its token expires. The client has the next token by then, and must log in with that one.
func TestLeaseIsRenewedWhileItsTokenExpires(t *testing.T) {
	t.Parallel()
	t.Run("Credentials", func(t *testing.T) {
		t.Parallel()
		var token atomic.Pointer[string]
		c := Config{Credentials: func(context.Context) (string, string, error) { return "ann", *token.Load(), nil }}
		holdWhileTokensExpire(t, c, func(next string) { token.Store(&next) })
	})
	t.Run("PasswordFile", func(t *testing.T) {
		t.Parallel()
		c := Config{User: "ann", PasswordFile: write(t, "")}
		holdWhileTokensExpire(t, c, func(next string) { must.Succeed(t, os.Rename(write(t, next+"\n"), c.PasswordFile)) })
	})
}

// holdWhileTokensExpire lets two tokens of the user ann expire under a lease. deliver gives a new token to c.
func holdWhileTokensExpire(t *testing.T, c Config, deliver func(token string)) {
	s := redistest.Start(t)
	admin, ctx := s.Client(), t.Context()
	issue := func(token string) {
		must.Succeed(t, admin.Do(ctx, "ACL", "SETUSER", "ann", "on", ">"+token, "~*", "+@all").Err())
		deliver(token)
	}
	issue("first")
	lock := open(t, c, s.Addr()).NewLock("lease", redlock.WithExpiry(10*time.Second), redlock.WithAutoRenew(20*time.Millisecond))
	must.Succeed(t, lock.TryLock(ctx))

	for _, token := range []string{"second", "third"} {
		issue(token)
		must.Succeed(t, admin.Do(ctx, "ACL", "SETUSER", "ann", "resetpass", ">"+token).Err())
		if n := admin.ClientKillByFilter(ctx, "USER", "ann").Val(); n == 0 {
			t.Fatal("no connection was closed")
		}
		awaitRenewal(t, lock)
	}
	must.Succeed(t, lock.Unlock(ctx))
}

// awaitRenewal waits for two renewals, because Redis may have answered the first one before this call.
func awaitRenewal(t *testing.T, lock *redlock.Lock) {
	t.Helper()
	for range 2 {
		for until := lock.ValidUntil(); !lock.ValidUntil().After(until); {
			select {
			case <-lock.Lost():
				t.Fatalf("the lease is lost: %v", lock.Err())
			case <-time.After(time.Millisecond):
			}
		}
	}
}
