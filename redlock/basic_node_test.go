package redlock_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// repeatingNode is a client that has only SetNX and Eval, and repeats commands on its own.
type repeatingNode struct {
	redlock.Node
	lateCopy  time.Duration // if set, the next script arrives once more after this time
	loseReply bool          // of the next SET, which is executed, while the connection for the second copy is refused
}

func (n *repeatingNode) Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	if late := n.lateCopy; late > 0 {
		n.lateCopy = 0
		time.AfterFunc(late, func() { n.Node.Eval(context.Background(), script, keys, args...) })
	}
	return n.Node.Eval(ctx, script, keys, args...)
}

func (n *repeatingNode) SetNX(ctx context.Context, key string, value any, ttl time.Duration) *redis.BoolCmd {
	cmd := n.Node.SetNX(ctx, key, value, ttl)
	if n.loseReply {
		n.loseReply = false
		cmd.SetErr(&net.OpError{Op: "dial", Net: "tcp", Err: errRefused})
	}
	return cmd
}

var errRefused = &net.AddrError{Err: "connection refused"}

func repeating(n *repeatingNode) func(*redis.Client) redlock.Node {
	return func(c *redis.Client) redlock.Node {
		n.Node = c
		return n
	}
}

// The first copy of a short renewal arrives after a long renewal was answered.
func TestLateCopyOfAShortRenewalMakesNoSecondHolder(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		n := new(repeatingNode)
		l := w.instance(t, redlock.Config{}, repeating(n)).NewLock("k")
		must.Succeed(t, l.TryLock(t.Context()))
		n.lateCopy = 800 * time.Millisecond
		must.Succeed(t, l.Extend(t.Context(), time.Second))
		wantIs(t, l.Extend(t.Context(), time.Hour), redlock.ErrInconclusive)
		time.Sleep(2 * time.Second)
		must.Succeed(t, w.instance(t, redlock.Config{}).NewLock("k").TryLock(t.Context()))
		if l.Held() {
			t.Error("two holders")
		}
	})
}

func TestErrorOfTheLastCopyProvesNothingAboutTheFirst(t *testing.T) {
	inVirtualTimeOn(t, 1, func(t *testing.T, w world) {
		n := new(repeatingNode)
		l := w.instance(t, redlock.Config{Attempts: 1}, repeating(n)).NewLock("k")
		must.Succeed(t, l.TryLock(t.Context())) // from now on scripts are known to work
		mustRelease(t, l)
		n.loseReply = true
		wantIs(t, l.TryLock(t.Context()), redlock.ErrNotAcquired)
		time.Sleep(time.Second)
		w.wantFree(t, "k")
	})
}
