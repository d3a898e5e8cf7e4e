package clients

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// hook wraps each command, alone or in a pipeline. before returns an error if the command is not to be sent. after changes its
// result.
type hook struct {
	before func() error
	after  func(error) error
}

func (h hook) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) { return next(ctx, network, addr) }
}

func (h hook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if isOfTheConnection(cmd) {
			return next(ctx, cmd)
		}
		if err := h.before(); err != nil {
			cmd.SetErr(err)
			return err
		}
		err := h.after(next(ctx, cmd))
		cmd.SetErr(err)
		return err
	}
}

func (h hook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if len(cmds) > 0 && isOfTheConnection(cmds[0]) {
			return next(ctx, cmds)
		}
		err := h.before()
		if err == nil {
			err = h.after(next(ctx, cmds))
		}
		if err != nil {
			for _, cmd := range cmds {
				cmd.SetErr(err)
			}
		}
		return err
	}
}

// isOfTheConnection reports whether the client sends a command when it connects.
func isOfTheConnection(cmd redis.Cmder) bool {
	switch strings.ToLower(cmd.Name()) {
	case "hello", "auth", "client", "select", "ping", "readonly":
		return true
	}
	return false
}

func hooked(before func() error, after func(error) error) setup {
	return func(t *testing.T, addr string) redlock.Node {
		c := newClient(t, addr, func(*redis.Options) {})
		c.AddHook(hook{before, after})
		return c
	}
}

func nothing() error            { return nil }
func unchanged(err error) error { return err }

var errOpen = errors.New("circuit breaker is open")

// A lease is not acquired, and the error has the hook's reason. A held lease survives the time in which the hook refuses, and
// waiters continue afterwards.
func TestHookThatRefuses(t *testing.T) {
	t.Parallel()
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		var open atomic.Bool
		breaker := hooked(func() error {
			if open.Load() {
				return errOpen
			}
			return nil
		}, unchanged)
		cfg := redlock.Config{Expiry: expiry, OperationTimeout: patient.OperationTimeout}
		m, waiting := d.manager(t, breaker, cfg), d.manager(t, breaker, cfg)
		l, next := m.NewLock("held", redlock.WithAutoRenew(renewEvery)), waiting.NewLock("held")
		acquire(t, l)
		waited := make(chan error, 1)
		go func() { waited <- next.Lock(t.Context()) }()
		time.Sleep(renewEvery)

		open.Store(true)
		var q *redlock.QuorumError
		err := m.NewLock("other").TryLock(t.Context())
		if !errors.As(err, &q) || q.Contended() || !strings.Contains(err.Error(), errOpen.Error()) {
			t.Errorf("the error does not say what the hook said: %v", err)
		}
		time.Sleep(3 * renewEvery)
		open.Store(false)
		wantRenewed(t, waiting, l)
		wantReleased(t, l.Unlock(t.Context()))
		select {
		case err := <-waited:
			must.Succeed(t, err)
			wantReleased(t, next.Unlock(t.Context()))
		case <-time.After(soon):
			t.Error("who waited does not have the lease")
		}
	})
}

// The server has executed the command, but the client gets an error. No key without a holder is left.
func TestHookThatLosesReplies(t *testing.T) {
	t.Parallel()
	onOneAndThree(t, func(t *testing.T, d *deployment) {
		var losing atomic.Bool
		losing.Store(true)
		lossy := hooked(nothing, func(err error) error {
			if losing.Load() {
				return errors.New("upstream failure")
			}
			return err
		})
		m := d.manager(t, lossy, redlock.Config{Expiry: time.Minute, Attempts: 1})
		var q *redlock.QuorumError
		if err := m.NewLock("key").TryLock(t.Context()); !errors.As(err, &q) || q.Contended() {
			t.Errorf("the outcome is unknown, and reported as %v", err)
		}
		losing.Store(false)
		d.wantFree(t, "key", soon)
		acquire(t, m.NewLock("key"))
	})
}
