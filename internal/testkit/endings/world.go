package endings

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"k8s.io/client-go/rest"

	"github.com/ndyakov/go-redlock/internal/candidate"
	"github.com/ndyakov/go-redlock/internal/memredis"
	"github.com/ndyakov/go-redlock/internal/testkit/bubble"
	"github.com/ndyakov/go-redlock/internal/testkit/kubelet"
	"github.com/ndyakov/go-redlock/internal/testkit/leaseserver"
	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/redlock"
)

// A handover names the successor. The leader's next process has the identity restarted.
const successor, restarted = "successor", "restarted"

const restartTime = 100 * time.Millisecond

var keys = candidate.KeysOf(Namespace, Name)

// world has the servers of one cell.
type world struct {
	Cell
	t     *testing.T
	redis *miniredis.Miniredis
	api   *leaseserver.Server
	began chan string // It has room for one term of each process.
}

// play lets a leader and two followers run, and causes the event.
func (c Cell) play(t *testing.T) (got outcome) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * c.Lease) }) // The goroutines of a process that has exited still have to end.
		w := world{Cell: c, t: t, api: new(leaseserver.Server), began: make(chan string, 4)}
		w.redis, _ = bubble.Redis(t)
		memredis.GiveID(w.redis)
		leader := w.newLeaderProcess("leader", 1)
		leader.start()
		select {
		case <-w.began:
		case <-time.After(c.Lease):
			t.Fatal("nobody leads")
		}
		for i, identity := range []string{"follower", successor} {
			time.Sleep(c.phases[i])
			w.newProcess(identity).start()
		}
		time.Sleep(2*c.Retry + c.phases[2])

		operator := w.newProcess("operator").Redis
		w.causeEvent(leader, operator)
		got = w.observe(leader)
		if c.isAsked() || c.event == unhealthy {
			terms, err := operator.History(t.Context(), keys.Lease, keys.Epoch)
			must.Succeed(t, err)
			got.reason = terms[0].Reason
		}
	})
	return got
}

func (w world) causeEvent(leader *Process, operator *redlock.Manager) {
	leader.suffer()
	if w.namesSuccessor() {
		must.Succeed(w.t, operator.RequestHandover(w.t.Context(), keys.Lease, successor))
	}
	switch w.event {
	case sigterm:
		leader.terminate()
	case stepDown:
		must.Succeed(w.t, operator.RequestRelease(w.t.Context(), keys.Lease))
	case handoverAndKill:
		leader.exit()
	case redisForgets:
		w.redis.FlushAll()
	}
}

// observe waits for the next leader. Meanwhile it starts the leader again, with the same faults.
func (w world) observe(leader *Process) outcome {
	begin, limit := time.Now(), 3*w.Lease
	if w.keepsLeader() {
		limit = w.Lease + 2*w.Retry
	}
	got, exited := outcome{followed: never}, leader.exited.done
	var restart <-chan time.Time
	for got.next == "" && time.Since(begin) < limit {
		select {
		case <-exited:
			exited, restart = nil, time.After(restartTime)
		case <-restart:
			again := w.newLeaderProcess(restarted, 2)
			again.suffer()
			again.start()
		case got.next = <-w.began:
			got.followed = time.Since(begin)
		case <-time.After(limit - time.Since(begin)):
		}
	}
	got.couldExit, got.stopped = leader.couldExit.since(begin, limit), leader.stopped.since(begin, limit)
	select {
	case second := <-w.began:
		w.t.Errorf("both %s and %s lead", got.next, second)
	case <-time.After(w.Retry / 2):
	}
	return got
}

func (w world) newLeaderProcess(identity string, instance int) *Process {
	p := w.newProcess(identity)
	if w.event == handoverInPod {
		w.t.Cleanup(kubelet.Start(p.Redis, 1, instance))
	}
	return p
}

func (w world) newProcess(identity string) *Process {
	p := &Process{
		Cell: w.Cell, T: w.t, Identity: identity, toRedis: bubble.NewLink(w.redis), api: &leaseserver.Client{Server: w.api},
		began: w.began, couldExit: newMoment(), stopped: newMoment(), exited: newMoment(),
	}
	p.Signal, p.terminate = context.WithCancel(w.t.Context())
	p.Cluster = &rest.Config{Host: "http://api.invalid", Transport: p}
	latency := time.Millisecond
	if identity == successor { // It must not win by speed.
		latency *= 2
	}
	p.toRedis.Delay(bubble.Both, latency)
	var err error
	p.Redis, err = redlock.NewSingle(p.toRedis.Client(w.t))
	must.Succeed(w.t, err)
	w.t.Cleanup(func() { _ = p.Redis.Close() })
	return p
}

func (p *Process) start() {
	main := p.entrance.Main
	if p.Store == plainLease {
		main = withPlainLease
	}
	var running sync.WaitGroup
	running.Go(func() {
		defer p.exit()
		main(p)
	})
	p.T.Cleanup(func() {
		p.exit()
		running.Wait()
	})
}
