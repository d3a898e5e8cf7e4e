package notify

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock/internal/transport"
)

// preemptedClient delivers the counters of its pool late, as to a goroutine that was preempted.
type preemptedClient struct {
	*redis.Client
	delayNext atomic.Bool
}

func (c *preemptedClient) PoolStats() *redis.PoolStats {
	stats := c.Client.PoolStats()
	if c.delayNext.Swap(false) {
		time.Sleep(poolInterval)
	}
	return stats
}

func TestOnlyAPeriodicCommandMayReplaceAllConnections(t *testing.T) {
	for name, sendPeriodic := range map[string]func(ls *Listener, c *preemptedClient, send func()){
		"at once": func(ls *Listener, _ *preemptedClient, send func()) {
			ls.KeepDuring(send)
		},
		"after a majority has answered": func(ls *Listener, _ *preemptedClient, send func()) {
			ls.KeepDuring(func() { time.AfterFunc(time.Millisecond, send) })
		},
		"during a reading of the pool": func(ls *Listener, c *preemptedClient, send func()) {
			c.delayNext.Store(true)
			time.Sleep(poolInterval)
			ls.KeepDuring(send)
		},
		"never": func(ls *Listener, _ *preemptedClient, _ func()) {
			ls.KeepDuring(func() {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const maxIdle = 10 * time.Second
				server, _ := bubble.Redis(t)
				expire := func(o *redis.Options) { o.ConnMaxIdleTime = maxIdle }
				client := &preemptedClient{Client: bubble.NewLink(server).Client(t, expire)}
				send := func() { must.Succeed(t, client.Ping(t.Context()).Err()) }
				send()
				ls, watch := listen(t, client)

				time.Sleep(maxIdle + poolInterval/2)
				sendPeriodic(ls, client, send)
				time.Sleep(2 * maxIdle)
				if watch.Notices().MayHaveMissed {
					t.Fatal("the periodic command counted as a switch of the server")
				}

				send()
				time.Sleep(poolInterval)
				if !watch.Notices().MayHaveMissed {
					t.Error("the subscription stayed, although the client closed all connections")
				}
			})
		})
	}
}

// The primary hangs, and so does the periodic command, until a Sentinel client switches the server.
func TestSwitchDuringAPeriodicCommandMovesTheSubscription(t *testing.T) {
	for _, untilSwitch := range []time.Duration{time.Millisecond, 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			former, _ := bubble.Redis(t)
			promoted, _ := bubble.Redis(t)
			toFormer := bubble.NewLink(former)
			var toPrimary atomic.Pointer[bubble.Link]
			toPrimary.Store(toFormer)
			client := toFormer.Client(t, func(o *redis.Options) {
				o.Addr = "FailoverClient"
				o.ReadTimeout = untilSwitch // The timeout closes the connection, as the switch would.
				o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
					return toPrimary.Load().Dial(ctx)
				}
			})
			send := func() { must.Succeed(t, client.Ping(t.Context()).Err()) }
			send()
			ls, watch := listen(t, client)

			toFormer.Silence()
			toPrimary.Store(bubble.NewLink(promoted))
			ls.KeepDuring(send)
			time.Sleep(poolInterval)
			if n := promoted.Publish(watch.Channel(), ""); n != 1 {
				t.Errorf("switch after %v: the new primary has %d subscribers, want 1", untilSwitch, n)
			}
		})
	}
}

// listen returns a Listener with one Watch, which is subscribed and has heard nothing.
func listen(t *testing.T, client transport.Client) (*Listener, *Watch) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	spawn := func(f func()) bool {
		running.Go(f)
		return true
	}
	timeout := func() time.Duration { return 100 * time.Millisecond }
	ls, watch := NewListener(t.Context(), client, 0, timeout, spawn), NewWatch("channel", 1)
	ls.Add(watch)
	synctest.Wait()
	watch.Clear()
	return ls, watch
}
