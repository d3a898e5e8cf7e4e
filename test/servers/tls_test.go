//go:build servers

package servers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// TestLeaseOverTLS uses all operations of a lease: verify, acquire, read, renew, wait, release.
func TestLeaseOverTLS(t *testing.T) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d servers", n), func(t *testing.T) {
			t.Parallel()
			servers := redistest.StartN(t, n, redistest.WithAOF(), redistest.WithTLS(redistest.NewCertificates(t)))
			ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
			defer cancel()
			newManager := func() *redlock.Manager {
				m, err := redlock.NewWithConfig(redlock.Config{Expiry: 3 * time.Second, OperationTimeout: time.Second, RestartGuard: true}, onServers(servers)(t)...)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = m.Close() })
				return m
			}
			key := redistest.Key(t)
			newLock := func(m *redlock.Manager) *redlock.Lock {
				return m.NewLock(key, redlock.WithQuorumFencing(key+"-fence"), redlock.WithAutoRenew(time.Second), redlock.WithMetadata(t.Name()))
			}
			holder, waiter := newManager(), newManager()
			if err := holder.Verify(ctx); err != nil {
				t.Errorf("Verify: %v", err)
			}
			first, second := newLock(holder), newLock(waiter)
			if err := first.Lock(ctx); err != nil { // the guard has it wait until the servers are old enough
				t.Fatal(err)
			}
			waited := make(chan error, 1)
			go func() { waited <- second.Lock(ctx) }()
			time.Sleep(4 * time.Second) // longer than a TTL
			h, held, err := waiter.Holder(ctx, key)
			if err != nil || !held || h.Metadata != t.Name() || h.FencingToken != first.FencingToken() || !first.Held() {
				t.Errorf("the holder is %+v, %v, %v; token %d is held: %v", h, held, err, first.FencingToken(), first.Held())
			}
			if err := first.Extend(ctx, time.Minute); err != nil {
				t.Error(err)
			}
			released := time.Now()
			wantReleased(t, first.Unlock(ctx))
			if err := <-waited; err != nil || time.Since(released) > 2*time.Second {
				t.Fatalf("who waited has it %v after the release: %v", time.Since(released), err)
			}
			if second.FencingToken() <= first.FencingToken() {
				t.Errorf("token %d came after %d", second.FencingToken(), first.FencingToken())
			}
			wantReleased(t, second.Unlock(ctx))
		})
	}
}

// wantReleased fails the test unless a majority has confirmed a release. Another node may be late.
func wantReleased(t *testing.T, err error) {
	t.Helper()
	var q *redlock.QuorumError
	if err != nil && (!errors.As(err, &q) || errors.Is(err, redlock.ErrLockLost)) {
		t.Error(err)
	}
}

// The error names the reason.
func TestCertificateThatIsNotTrusted(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.WithTLS(redistest.NewCertificates(t)))
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), TLSConfig: redistest.NewCertificates(t).ClientConfig()})
	defer func() { _ = client.Close() }()
	m, err := redlock.NewWithConfig(redlock.Config{OperationTimeout: 10 * time.Second}, client)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = m.Close() }()
	err = m.NewLock(redistest.Key(t)).TryLock(t.Context())
	if err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("the error does not name the certificate: %v", err)
	}
}
