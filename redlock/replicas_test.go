package redlock_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
	"github.com/ndyakov/go-redlock/internal/testkit/wait"
	"github.com/ndyakov/go-redlock/redlock"
)

// follow makes replica follow primary, and waits until it has its data.
func follow(t *testing.T, replica, primary *redistest.Server) {
	t.Helper()
	host, port, _ := net.SplitHostPort(primary.Addr())
	must.Succeed(t, replica.Client().ReplicaOf(t.Context(), host, port).Err())
	must.Succeed(t, primary.Client().Set(t.Context(), "mark", primary.Addr(), 0).Err())
	wait.For(t, "the replica follows", func() bool { return replica.Client().Get(t.Context(), "mark").Val() == primary.Addr() })
}

// The second replica confirms the old primary's renewals for longer than a TTL after the promotion, and then the new primary's
// writes.
func TestNewPrimaryHoldsOffFromItsFirstConfirmedWrite(t *testing.T) {
	t.Parallel()
	s := redistest.StartN(t, 3, redistest.WithArgs("--repl-diskless-sync-delay", "0"))
	follow(t, s[1], s[0])
	follow(t, s[2], s[0])
	cfg := redlock.Config{ReplicaAcks: 1, Expiry: 4 * time.Second, OperationTimeout: time.Second}
	a, _ := delayed(realManager(t, []redlock.Node{dial(t, s[0].Addr())}, cfg), redlock.WithAutoRenew(200*time.Millisecond))
	b, _ := delayed(realManager(t, []redlock.Node{dial(t, s[1].Addr())}, cfg))
	ctx := bounded(t)
	must.Succeed(t, a.Lock(ctx))
	must.Succeed(t, s[1].Client().ReplicaOf(ctx, "NO", "ONE").Err())
	acquired := make(chan error, 1)
	async(t, func() { acquired <- b.Lock(ctx) })
	time.Sleep(cfg.Expiry + time.Second)
	follow(t, s[2], s[1])
	must.Succeed(t, <-acquired)
	if a.Held() || !strings.Contains(a.Err().Error(), "0 replicas confirmed") {
		t.Errorf("the first holder's error is %v", a.Err())
	}
}

func TestReplicaAcksNeverFallsBackInSilence(t *testing.T) {
	t.Parallel()
	cfg := redlock.Config{ReplicaAcks: 1, Attempts: 1, OperationTimeout: 2 * time.Second}
	for want, args := range map[string][]string{"0 replicas confirmed": nil, "WAIT, which Config.ReplicaAcks needs": {"--rename-command", "WAIT", "other"}} {
		client := dial(t, redistest.Start(t, redistest.WithArgs(args...)).Addr(), withReadTimeout(5*time.Second))
		q := quorumError(t, realManager(t, []redlock.Node{client}, cfg).NewLock("k").TryLock(t.Context()))
		if q.Contended() || !strings.Contains(q.Error(), want) || client.Exists(t.Context(), "k").Val() != 0 {
			t.Errorf("the error is %v, want %q and no key", q, want)
		}
		if _, err := redlock.NewSingle(struct{ redlock.Node }{client}, cfg); err == nil || !strings.Contains(err.Error(), "ReplicaAcks") {
			t.Errorf("a client without pipelines: %v", err)
		}
	}
}
