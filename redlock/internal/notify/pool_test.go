package notify

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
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

// listen returns a Listener with one Watch, which is subscribed and has heard nothing.
func listen(t *testing.T, client *preemptedClient) (*Listener, *Watch) {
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
